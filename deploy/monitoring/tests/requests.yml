# SPDX-License-Identifier: Apache-2.0
#
# Each alert has a case in which it fires and a similar one in which it stays quiet. Values are a minute apart.
rule_files: [../alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'syncline_gateway_errors_total{job="syncline",instance="a",code="BUSY"}', values: '0+5x40' }
      - { series: 'syncline_gateway_errors_total{job="syncline",instance="a",code="ERR"}', values: '0+5x40' }
    alert_rule_test:
      - alertname: SynclineRequestsFailing
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: critical, job: syncline, instance: a, code: BUSY }
            exp_annotations: { summary: "a keeps answering BUSY." }
  - interval: 1m
    input_series:
      - { series: 'syncline_gateway_errors_total{job="syncline",instance="a",code="BUSY"}', values: '0x3 50x30' }
      - { series: 'syncline_gateway_errors_total{job="syncline",instance="a",code="ERR"}', values: '0+5x40' }
    alert_rule_test: [{ alertname: SynclineRequestsFailing, eval_time: 9m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="0.4096"}'
        values: '0+900x40'
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="0.8192"}'
        values: '0+1000x40'
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="+Inf"}'
        values: '0+1000x40'
    alert_rule_test:
      - alertname: SynclineRequestsSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a answers slowly." }
  - interval: 1m
    input_series:
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="0.4096"}'
        values: '0+999x40'
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="0.8192"}'
        values: '0+1000x40'
      - series: 'syncline_gateway_request_seconds_bucket{job="syncline",instance="a",le="+Inf"}'
        values: '0+1000x40'
    alert_rule_test: [{ alertname: SynclineRequestsSlow, eval_time: 15m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - { series: 'syncline_gateway_refused_connections_total{job="syncline",instance="a"}', values: '7 7 8x9' }
    alert_rule_test:
      - alertname: SynclineConnectionsRefused
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a }
            exp_annotations: { summary: "a has reached its limit of connections." }
  - interval: 1m
    input_series:
      - { series: 'syncline_gateway_refused_connections_total{job="syncline",instance="a"}', values: '7x9' }
    alert_rule_test: [{ alertname: SynclineConnectionsRefused, eval_time: 3m, exp_alerts: [] }]

  - interval: 1m
    input_series:
      - series: 'syncline_gateway_access_events_total{job="syncline",instance="a",event="failed_login"}'
        values: '0+10x40'
    alert_rule_test:
      - alertname: SynclineLoginsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: syncline, instance: a, event: failed_login }
            exp_annotations: { summary: "Clients keep showing wrong tokens to a." }
  - interval: 1m
    input_series:
      - series: 'syncline_gateway_access_events_total{job="syncline",instance="a",event="failed_login"}'
        values: '0+5x40'
    alert_rule_test: [{ alertname: SynclineLoginsFailing, eval_time: 20m, exp_alerts: [] }]
