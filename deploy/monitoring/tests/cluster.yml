# SPDX-License-Identifier: Apache-2.0
#
# Each alert has a case in which it fires and a similar one in which it stays quiet. Values are a minute apart.
rule_files: [../alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="syncline",instance="a"}', values: '0x40' }
    alert_rule_test:
      - alertname: SynclineNoNodeScraped
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "Prometheus reaches no node of Syncline." }
  - interval: 1m
    input_series:
      - { series: 'up{job="syncline",instance="a"}', values: '1x40' }
    alert_rule_test: [{ alertname: SynclineNoNodeScraped, eval_time: 3m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'up{job="syncline",instance="a"}', values: '0x40' }
    alert_rule_test:
      - alertname: SynclineNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "Prometheus cannot scrape a." }
  - interval: 1m
    input_series:
      - { series: 'up{job="syncline",instance="a"}', values: '1 1 0 1x30' }
    alert_rule_test: [{ alertname: SynclineNodeDown, eval_time: 2m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_process_start_time_seconds{job="syncline",instance="a"}', values: '1 60 120 180x9' }
    alert_rule_test:
      - alertname: SynclineNodeRestarting
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a keeps restarting." }
  - interval: 1m
    input_series:
      - { series: 'syncline_process_start_time_seconds{job="syncline",instance="a"}', values: '1 60 120x9' }
    alert_rule_test: [{ alertname: SynclineNodeRestarting, eval_time: 5m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_transport_connected_peers{job="syncline",instance="a"}', values: '1x40' }
      - { series: 'syncline_cluster_members{job="syncline",instance="a"}', values: '3x40' }
    alert_rule_test:
      - alertname: SynclinePeerDisconnected
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a lacks a link to another node." }
  - interval: 1m
    input_series:
      - { series: 'syncline_transport_connected_peers{job="syncline",instance="a"}', values: '2x40' }
      - { series: 'syncline_cluster_members{job="syncline",instance="a"}', values: '3x40' }
    alert_rule_test: [{ alertname: SynclinePeerDisconnected, eval_time: 2m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_raft_leaderless_shards{job="syncline",instance="a"}', values: '1x40' }
    alert_rule_test:
      - alertname: SynclineNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a }
            exp_annotations: { summary: "a knows no leader for some shards." }
  - interval: 1m
    input_series:
      - { series: 'syncline_raft_leaderless_shards{job="syncline",instance="a"}', values: '0 0 1 0x30' }
    alert_rule_test: [{ alertname: SynclineNoLeader, eval_time: 2m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_raft_halted_shards{job="syncline",instance="a"}', values: '1x40' }
    alert_rule_test:
      - alertname: SynclineReplicaHalted
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a }
            exp_annotations: { summary: "A replica on a has halted." }
  - interval: 1m
    input_series:
      - { series: 'syncline_raft_halted_shards{job="syncline",instance="a"}', values: '0x40' }
    alert_rule_test: [{ alertname: SynclineReplicaHalted, eval_time: 1m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_raft_elections_won_total{job="syncline",instance="a"}', values: '0+3x40' }
      - { series: 'syncline_raft_shards{job="syncline",instance="a"}', values: '8x40' }
    alert_rule_test:
      - alertname: SynclineFrequentElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "Leadership keeps moving to a." }
  - interval: 1m
    input_series:
      - { series: 'syncline_raft_elections_won_total{job="syncline",instance="a"}', values: '0x9 16x30' }
      - { series: 'syncline_raft_shards{job="syncline",instance="a"}', values: '8x40' }
    alert_rule_test: [{ alertname: SynclineFrequentElections, eval_time: 20m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_build_info{job="syncline",instance="a",version="1"}', values: '1x70' }
      - { series: 'syncline_build_info{job="syncline",instance="a",version="2"}', values: '1x70' }
    alert_rule_test:
      - alertname: SynclineMixedVersions
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "The nodes run different versions." }
  - interval: 1m
    input_series:
      - { series: 'syncline_build_info{job="syncline",instance="a",version="1"}', values: '1x30 stale' }
      - { series: 'syncline_build_info{job="syncline",instance="a",version="2"}', values: '1x70' }
    alert_rule_test: [{ alertname: SynclineMixedVersions, eval_time: 65m, exp_alerts: [] }]
