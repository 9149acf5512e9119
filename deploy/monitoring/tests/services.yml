# SPDX-License-Identifier: Apache-2.0
#
# Each alert has a case in which it fires and a similar one in which it stays quiet. Values are a minute apart.
rule_files: [../alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'syncline_sessions_expired_total{job="syncline",instance="a"}', values: '0+1x40' }
    alert_rule_test:
      - alertname: SynclineSessionsExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "Sessions keep expiring and losing their locks." }
  - interval: 1m
    input_series:
      - { series: 'syncline_sessions_expired_total{job="syncline",instance="a"}', values: '0x17 9x20' }
    alert_rule_test: [{ alertname: SynclineSessionsExpiring, eval_time: 20m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_lock_deadlocks_total{job="syncline",instance="a"}', values: '0+1x40' }
    alert_rule_test:
      - alertname: SynclineDeadlocks
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "Clients keep running into deadlocks." }
  - interval: 1m
    input_series:
      - { series: 'syncline_lock_deadlocks_total{job="syncline",instance="a"}', values: '0x17 9x20' }
    alert_rule_test: [{ alertname: SynclineDeadlocks, eval_time: 20m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_queue_oldest_ready_seconds{job="syncline",instance="a"}', values: '3601+60x40' }
    alert_rule_test:
      - alertname: SynclineMessagesWaiting
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "A ready message was published over an hour ago." }
  - interval: 1m
    input_series:
      - { series: 'syncline_queue_oldest_ready_seconds{job="syncline",instance="a"}', values: '3500x40' }
    alert_rule_test: [{ alertname: SynclineMessagesWaiting, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_queue_dead_letters_total{job="syncline",instance="a"}', values: '7 7 8x9' }
    alert_rule_test:
      - alertname: SynclineDeadLetters
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "Messages have become dead letters." }
  - interval: 1m
    input_series:
      - { series: 'syncline_queue_dead_letters_total{job="syncline",instance="a"}', values: '7x9' }
    alert_rule_test: [{ alertname: SynclineDeadLetters, eval_time: 3m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_lease_losses_total{job="syncline",instance="a"}', values: '0+1x40' }
    alert_rule_test:
      - alertname: SynclineCacheLeaseLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a keeps losing its cached copies." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_lease_losses_total{job="syncline",instance="a"}', values: '0x9 2x30' }
    alert_rule_test: [{ alertname: SynclineCacheLeaseLost, eval_time: 15m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_dirty_age_seconds{job="syncline",instance="a"}', values: '61x40' }
    alert_rule_test:
      - alertname: SynclineCacheFlushBehind
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a holds old writes that no other node has." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_dirty_age_seconds{job="syncline",instance="a"}', values: '59x40' }
    alert_rule_test: [{ alertname: SynclineCacheFlushBehind, eval_time: 3m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_memory_connected{job="syncline",instance="a"}', values: '0x40' }
      - { series: 'syncline_cache_memory_configured{job="syncline",instance="a"}', values: '1x40' }
    alert_rule_test:
      - alertname: SynclineRedisDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a }
            exp_annotations: { summary: "a cannot reach Redis." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_memory_connected{job="syncline",instance="a"}', values: '0x40' }
      - { series: 'syncline_cache_memory_configured{job="syncline",instance="a"}', values: '0x40' }
    alert_rule_test: [{ alertname: SynclineRedisDown, eval_time: 2m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_memory_dirty_age_seconds{job="syncline",instance="a"}', values: '61x40' }
    alert_rule_test:
      - alertname: SynclineRedisWriteBackBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a is behind with its writes to Redis." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_memory_dirty_age_seconds{job="syncline",instance="a"}', values: '59x40' }
    alert_rule_test: [{ alertname: SynclineRedisWriteBackBehind, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_seal_failures_total{job="syncline",instance="a"}', values: '7 7 8x9' }
    alert_rule_test:
      - alertname: SynclineSealedValuesUnreadable
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a }
            exp_annotations: { summary: "a cannot open some sealed values." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_seal_failures_total{job="syncline",instance="a"}', values: '7x9' }
    alert_rule_test: [{ alertname: SynclineSealedValuesUnreadable, eval_time: 3m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_key_length{job="syncline-keys",instance="a",db="0",key="celery"}', values: '2000+50x40' }
    alert_rule_test:
      - alertname: SynclineBacklogGrowing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline-keys, db: "0", key: celery }
            exp_annotations: { summary: "The key celery keeps growing." }
  - interval: 1m
    input_series:
      - { series: 'syncline_key_length{job="syncline-keys",instance="a",db="0",key="celery"}', values: '9000-50x40' }
    alert_rule_test: [{ alertname: SynclineBacklogGrowing, eval_time: 20m, exp_alerts: [] }]
