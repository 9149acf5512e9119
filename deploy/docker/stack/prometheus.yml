# SPDX-License-Identifier: Apache-2.0
global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: syncline
    scheme: https
    tls_config: { ca_file: /run/secrets/tls-ca }
    authorization: { credentials_file: /run/secrets/prometheus-token }
    static_configs:
      - targets: ["node-0:7701", "node-1:7701", "node-2:7701"]
    file_sd_configs:
      - { files: [/mnt/targets/*.json], refresh_interval: 15s }
