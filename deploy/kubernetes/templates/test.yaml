{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "syncline.name" . }}-test
  {{- include "syncline.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- include "syncline.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "syncline.container" . | nindent 6 }}
      command: [syncline, health, --ready, --endpoint, "{{ include "syncline.host" . }}:7700"]
      resources: { requests: { cpu: 50m }, limits: { memory: 128Mi } }
  {{- if .Values.tls.enabled }}
      env: [{ name: SYNCLINE_TLS_CA, value: /etc/syncline/tls/ca.crt }]
      volumeMounts: [{ name: tls, mountPath: /etc/syncline/tls, readOnly: true }]
  volumes:
    - name: tls
      secret:
        secretName: {{ include "syncline.tlsSecret" . | quote }}
        items: [{ key: ca.crt, path: ca.crt }]
  {{- end }}
