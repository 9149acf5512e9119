# SPDX-License-Identifier: Apache-2.0
#
# These cases show what the alerts say of backups. Values are five minutes apart, and the time begins at 0.
rule_files: [../alerts.yml]
evaluation_interval: 5m
tests:
  # Node a has missed the second backup, and node c has joined after it. The third is a day late.
  - interval: 5m
    input_series:
      - { series: 'syncline_last_backup_timestamp_seconds{job="syncline",instance="a"}', values: '1x900' }
      - series: 'syncline_last_backup_timestamp_seconds{job="syncline",instance="b"}'
        values: '1x287 86400x575 259200x36'
      - { series: 'syncline_last_backup_timestamp_seconds{job="syncline",instance="c"}', values: '0x900' }
    alert_rule_test:
      - { alertname: SynclineBackupOld, eval_time: 49h, exp_alerts: [] }
      - alertname: SynclineBackupOld
        eval_time: 51h
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "The last backup is more than a day old." }
      - { alertname: SynclineBackupOld, eval_time: 73h, exp_alerts: [] }
      - { alertname: SynclineNoBackup, eval_time: 51h, exp_alerts: [] }

  # A new cluster has a day for its first backup.
  - interval: 5m
    input_series:
      - { series: 'syncline_last_backup_timestamp_seconds{job="syncline",instance="a"}', values: '0x340' }
    alert_rule_test:
      - { alertname: SynclineNoBackup, eval_time: 25h, exp_alerts: [] }
      - alertname: SynclineNoBackup
        eval_time: 27h
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline }
            exp_annotations: { summary: "The cluster has never been backed up." }
      - { alertname: SynclineBackupOld, eval_time: 27h, exp_alerts: [] }
