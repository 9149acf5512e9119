{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "syncline.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7702 }]
      from:
        - podSelector:
            matchLabels: {{- include "syncline.selector" . | nindent 14 }}
    - ports: [{ port: 7700 }, { port: 7701 }{{ if .Values.replicaPort }}, { port: 7703 }{{ end }}]
      from:
        # The release's own pods take backups and run `helm test`.
        - podSelector:
            matchLabels: {{- include "syncline.release" . | nindent 14 }}
        {{- with .Values.networkPolicy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
