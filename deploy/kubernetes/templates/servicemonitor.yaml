{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The alerts and graphs of deploy/monitoring expect the job `syncline`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "syncline.selector" . | nindent 6 }}
  endpoints:
    - port: api
      path: /metrics
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ include "syncline.host" . }}
        ca: { secret: { name: {{ include "syncline.tlsSecret" . | quote }}, key: ca.crt } }
      {{- end }}
      {{- if .Values.auth.enabled }}
      {{- $secret := required "Prometheus needs serviceMonitor.tokenSecret." .Values.serviceMonitor.tokenSecret }}
      authorization: { credentials: { name: {{ quote $secret }}, key: token } }
      {{- end }}
{{- end }}
