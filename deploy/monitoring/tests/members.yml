# SPDX-License-Identifier: Apache-2.0
#
# These cases show what the alerts say while the members change. Values are a minute apart.
rule_files: [../alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_missing_copies{job="syncline",instance="a"}', values: '16x40' }
    alert_rule_test:
      - alertname: SynclineCopiesMissing
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "Some shards have fewer copies than they should." }
  # The copies of a large node took some minutes to be made anew.
  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_missing_copies{job="syncline",instance="a"}', values: '16x11 0x30' }
    alert_rule_test: [{ alertname: SynclineCopiesMissing, eval_time: 16m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_zone_risk_shards{job="syncline",instance="a"}', values: '5x20 0x20' }
    alert_rule_test:
      - { alertname: SynclineZoneRisk, eval_time: 10m, exp_alerts: [] }
      - alertname: SynclineZoneRisk
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "Some shards would not survive the loss of one zone." }
      - { alertname: SynclineZoneRisk, eval_time: 22m, exp_alerts: [] }

  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_moves{job="syncline",instance="a"}', values: '1x40' }
      - { series: 'syncline_cluster_move_bytes_total{job="syncline",instance="a"}', values: '5x40' }
      - { series: 'syncline_cluster_map_version{job="syncline",instance="a"}', values: '7x40' }
    alert_rule_test:
      - alertname: SynclineMoveStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "A move or a leaving node makes no progress." }
  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_moves{job="syncline",instance="a"}', values: '0x40' }
      - { series: 'syncline_cluster_nodes{job="syncline",instance="a",state="draining"}', values: '1x40' }
    alert_rule_test:
      - alertname: SynclineMoveStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "A move or a leaving node makes no progress." }
  # One large move goes on, and then many small ones follow each other.
  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_moves{job="syncline",instance="a"}', values: '1x40' }
      - { series: 'syncline_cluster_move_bytes_total{job="syncline",instance="a"}', values: '0+1000x40' }
      - { series: 'syncline_cluster_map_version{job="syncline",instance="a"}', values: '7x40' }
    alert_rule_test: [{ alertname: SynclineMoveStuck, eval_time: 20m, exp_alerts: [] }]
  - interval: 1m
    input_series:
      - { series: 'syncline_cluster_moves{job="syncline",instance="a"}', values: '1x40' }
      - { series: 'syncline_cluster_move_bytes_total{job="syncline",instance="a"}', values: '5x40' }
      - { series: 'syncline_cluster_map_version{job="syncline",instance="a"}', values: '7+2x40' }
    alert_rule_test: [{ alertname: SynclineMoveStuck, eval_time: 20m, exp_alerts: [] }]

  # A node led its share, and then gave all its shards away.
  - interval: 1m
    input_series:
      - { series: 'syncline_raft_elections_won_total{job="syncline",instance="a"}', values: '0x9 5x30' }
      - { series: 'syncline_raft_shards{job="syncline",instance="a"}', values: '16x11 0x30' }
    alert_rule_test: [{ alertname: SynclineFrequentElections, eval_time: 20m, exp_alerts: [] }]
