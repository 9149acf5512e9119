{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* With --reuse-values, a release of an earlier chart has only the values that the upgrade sets. */}}
{{- $backup := .Values.backup | default dict }}
{{- if $backup.claim }}
{{- $container := include "syncline.container" . | fromYaml }}
apiVersion: batch/v1
kind: CronJob
metadata:
  # The name of a CronJob may have 52 characters.
  name: {{ include "syncline.name" . | trunc 45 | trimSuffix "-" }}-backup
  {{- include "syncline.metadata" . | nindent 2 }}
spec:
  schedule: {{ $backup.schedule | default "0 3 * * *" | quote }}
  timeZone: {{ $backup.timeZone | default "Etc/UTC" | quote }}
  suspend: {{ .Values.maintenance }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The pauses double from 10 s up to 6 min, so these tries outlast an outage of half an hour.
      backoffLimit: 10
      # An upload that hangs must not keep the next day's backup from starting.
      activeDeadlineSeconds: 43200
      template:
        metadata:
          labels:
            {{- include "syncline.release" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "syncline.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- set $container "image" ($backup.image | default $container.image) | toYaml | nindent 14 }}
              command:
                - syncline
                - backup
                - /backups
                - --keep={{ $backup.keep | default 7 | int64 }}
                - --endpoint={{ include "syncline.host" . }}:7700
                {{- with $backup.upload }}
                {{- /* Kubernetes would expand $(NAME). */}}
                - {{ printf "--upload=%s" . | replace "$" "$$" | quote }}
                {{- end }}
              resources: {{ $backup.resources | default dict | toJson }}
              {{- with $backup.envSecret }}
              envFrom: [{ secretRef: { name: {{ quote . }} } }]
              {{- end }}
              env:
                - { name: HOME, value: /backups }
                {{- if .Values.tls.enabled }}
                - { name: SYNCLINE_TLS_CA, value: /etc/syncline/tls/ca.crt }
                {{- end }}
                {{- if .Values.auth.enabled }}
                - { name: SYNCLINE_AUTH_TOKEN_FILE, value: /etc/syncline/admin/token }
                {{- end }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- if .Values.tls.enabled }}
                - { name: tls, mountPath: /etc/syncline/tls, readOnly: true }
                {{- end }}
                {{- if .Values.auth.enabled }}
                - { name: admin, mountPath: /etc/syncline/admin, readOnly: true }
                {{- end }}
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: {{ quote $backup.claim }} } }
            {{- if .Values.tls.enabled }}
            - name: tls
              secret:
                secretName: {{ include "syncline.tlsSecret" . | quote }}
                items: [{ key: ca.crt, path: ca.crt }]
            {{- end }}
            {{- if .Values.auth.enabled }}
            - { name: admin, secret: { secretName: {{ include "syncline.adminSecret" . | quote }}, defaultMode: 0440 } }
            {{- end }}
{{- end }}
