{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{/* The template of the nodes' pods. A change of it restarts them. */}}
{{- define "syncline.node" -}}
{{- $secrets := include "syncline.secrets" . | fromYaml }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- $nodes := dict "matchLabels" (include "syncline.selector" . | fromYaml) }}
{{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes }}
{{- /* The Service needs a few seconds to stop sending clients here, and the previous node needs to catch up. */}}
{{- $calm := max 5 .Values.minReadySeconds }}
{{- /* With --reuse-values, a release of an earlier chart lacks this value. */}}
{{- $delay := .Values.maxStopDelaySeconds | default 86400 | int64 -}}
metadata:
  labels: {{- merge (dict) $nodes.matchLabels .Values.podLabels | toYaml | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "syncline.pod" . | nindent 2 }}
  # After the delay, a node with `leave-on-stop` needs a minute for its replicas and some more to end.
  terminationGracePeriodSeconds: {{ ternary 1 (add $delay 120) .Values.maintenance }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $machine }}]
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $machine }} }]
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {{ toJson $nodes }}
  containers:
    - name: syncline
      {{- include "syncline.container" . | nindent 6 }}
      {{- if .Values.maintenance }}
      command: [sleep, infinity]
      {{- else }}
      command: [syncline, node]
      # Liveness needs no quorum, and a node that is still reading its data already answers.
      livenessProbe:
        httpGet: { path: /livez, port: api, scheme: {{ $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        # A node that hangs ignores its signal, and must not get the pod's long period.
        terminationGracePeriodSeconds: 30
      readinessProbe:
        httpGet: { path: /readyz, port: api, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 3
      lifecycle:
        preStop:
          exec:
            command:
              - sh
              - -c
              - {{ .Files.Get "files/pre-stop.sh" | quote }}
              - pre-stop.sh
              - {{ quote $calm }}
              - {{ quote $delay }}
              - {{ include "syncline.peersHost" . }}
      {{- end }}
      env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: SYNCLINE_CONFIG, value: /etc/syncline/settings/$(POD_NAME).json }
        {{- if .Values.auth.enabled }}
        # Commands under `kubectl exec` log in with this.
        - { name: SYNCLINE_AUTH_TOKEN_FILE, value: /etc/syncline/admin/token }
        {{- end }}
        {{- include "syncline.variables" . | trim | nindent 8 }}
      ports:
        - { name: client, containerPort: 7700 }
        - { name: api, containerPort: 7701 }
        - { name: peer, containerPort: 7702 }
        {{- if .Values.replicaPort }}
        - { name: replica, containerPort: 7703 }
        {{- end }}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/syncline }
        - { name: settings, mountPath: /etc/syncline/settings, readOnly: true }
        {{- range $folder, $_ := $secrets }}
        - { name: {{ $folder }}, mountPath: /etc/syncline/{{ $folder }}, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - { name: settings, configMap: { name: {{ include "syncline.name" . }}-nodes } }
    {{- range $folder, $secret := $secrets }}
    - { name: {{ $folder }}, secret: { secretName: {{ quote $secret }}, defaultMode: 0440 } }
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
