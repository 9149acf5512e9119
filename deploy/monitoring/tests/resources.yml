# SPDX-License-Identifier: Apache-2.0
#
# Each alert has a case in which it fires and a similar one in which it stays quiet. Values are a minute apart.
rule_files: [../alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'syncline_disk_free_bytes{job="syncline",instance="a"}', values: '19x40' }
      - { series: 'syncline_disk_size_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test:
      - alertname: SynclineDiskFilling
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "The disk of a is over 80 % full." }
  - interval: 1m
    input_series:
      - { series: 'syncline_disk_free_bytes{job="syncline",instance="a"}', values: '21x40' }
      - { series: 'syncline_disk_size_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test: [{ alertname: SynclineDiskFilling, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_disk_free_bytes{job="syncline",instance="a"}', values: '4x40' }
      - { series: 'syncline_disk_size_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test:
      - alertname: SynclineDiskAlmostFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a }
            exp_annotations: { summary: "The disk of a is over 95 % full." }
  - interval: 1m
    input_series:
      - { series: 'syncline_disk_free_bytes{job="syncline",instance="a"}', values: '6x40' }
      - { series: 'syncline_disk_size_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test: [{ alertname: SynclineDiskAlmostFull, eval_time: 2m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="0.0512"}', values: '0+900x40' }
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="0.2048"}', values: '0+1000x40' }
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="+Inf"}', values: '0+1000x40' }
    alert_rule_test:
      - alertname: SynclineDiskSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "Writes wait for the disk of a." }
  - interval: 1m
    input_series:
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="0.0512"}', values: '0+999x40' }
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="0.2048"}', values: '0+1000x40' }
      - { series: 'syncline_wal_fsync_seconds_bucket{job="syncline",instance="a",le="+Inf"}', values: '0+1000x40' }
    alert_rule_test: [{ alertname: SynclineDiskSlow, eval_time: 15m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_memory_used_bytes{job="syncline",instance="a"}', values: '81x40' }
      - { series: 'syncline_memory_full{job="syncline",instance="b"}', values: '1x40' }
      - { series: 'syncline_memory_limit_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test:
      - alertname: SynclineMemoryHigh
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a is close to its memory limit." }
          - exp_labels: { severity: warning, job: syncline, instance: b }
            exp_annotations: { summary: "b is close to its memory limit." }
  - interval: 1m
    input_series:
      - { series: 'syncline_memory_used_bytes{job="syncline",instance="a"}', values: '79x40' }
      - { series: 'syncline_memory_limit_bytes{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test: [{ alertname: SynclineMemoryHigh, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cache_store_full_ratio{job="syncline",instance="a"}', values: '0.91x40' }
    alert_rule_test:
      - alertname: SynclineStoreFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "The store at a is nearly full of keys that cannot be evicted." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cache_store_full_ratio{job="syncline",instance="a"}', values: '0.89x40' }
    alert_rule_test: [{ alertname: SynclineStoreFull, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_process_open_fds{job="syncline",instance="a"}', values: '81x40' }
      - { series: 'syncline_process_max_fds{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test:
      - alertname: SynclineDescriptorsHigh
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a is running out of file descriptors." }
  - interval: 1m
    input_series:
      - { series: 'syncline_process_open_fds{job="syncline",instance="a"}', values: '79x40' }
      - { series: 'syncline_process_max_fds{job="syncline",instance="a"}', values: '100x40' }
    alert_rule_test: [{ alertname: SynclineDescriptorsHigh, eval_time: 6m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_certificate_expiry_seconds{job="syncline",instance="a"}', values: '1200000x9' }
    alert_rule_test:
      - alertname: SynclineCertificateExpiring
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "The certificate of a expires within 14 days." }
  - interval: 1m
    input_series:
      - { series: 'syncline_certificate_expiry_seconds{job="syncline",instance="a"}', values: '1220000x9' }
    alert_rule_test: [{ alertname: SynclineCertificateExpiring, eval_time: 1m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_damage_found_total{job="syncline",instance="a"}', values: '0x4 1x90' }
    alert_rule_test:
      - { alertname: SynclineDiskDamage, eval_time: 3m, exp_alerts: [] }
      - alertname: SynclineDiskDamage
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "The disk of a has damaged data." }
      - { alertname: SynclineDiskDamage, eval_time: 80m, exp_alerts: [] }
