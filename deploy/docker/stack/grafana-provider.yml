# SPDX-License-Identifier: Apache-2.0
apiVersion: 1
providers:
  - name: syncline
    type: file
    options: { path: /etc/grafana/dashboards }
