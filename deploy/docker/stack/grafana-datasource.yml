# SPDX-License-Identifier: Apache-2.0
apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
    # Grafana derives the windows of rates from this, so it must equal Prometheus' scrape_interval.
    jsonData: { timeInterval: 5s }
