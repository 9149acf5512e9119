{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $name := include "syncline.name" . }}
{{- $secrets := include "syncline.secrets" . | fromYaml }}
{{- $settings := include "syncline.settings" . | fromJson }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- $nodes := dict "matchLabels" (include "syncline.selector" . | fromYaml) }}
{{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes }}
{{- $zone := dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $nodes }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "syncline.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.nodes }}
  # The first node cannot become ready alone, so an ordered start would never get to the second.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector: {{- toYaml $nodes | nindent 4 }}
  template:
    metadata:
      labels: {{- merge (dict) $nodes.matchLabels .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        # Changed settings restart the nodes. Changed Secrets need no restart, and `rebuild` must cause none.
        checksum/settings: {{ toJson $settings | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "syncline.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ ternary 1 30 .Values.maintenance }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $machine }}]
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - { weight: 100, podAffinityTerm: {{ toJson $machine }} }
            - { weight: 50, podAffinityTerm: {{ toJson $zone }} }
      containers:
        - name: syncline
          {{- include "syncline.container" . | nindent 10 }}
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
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The Service stops sending clients here before the node hands over its shards and closes its ports.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SYNCLINE_CONFIG, value: /etc/syncline/settings/$(POD_NAME).json }
            # The image sets these two variables, which take precedence over the file.
            - { name: SYNCLINE_HOST, value: {{ $settings.host | default "0.0.0.0" | quote }} }
            - { name: SYNCLINE_DATA_DIR, value: {{ get $settings "data-dir" }} }
            {{- if .Values.auth.enabled }}
            # Commands under `kubectl exec` log in with this.
            - { name: SYNCLINE_AUTH_TOKEN_FILE, value: /etc/syncline/admin/token }
            {{- end }}
          ports:
            - { name: client, containerPort: 7700 }
            - { name: api, containerPort: 7701 }
            - { name: peer, containerPort: 7702 }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/syncline }
            - { name: settings, mountPath: /etc/syncline/settings, readOnly: true }
            {{- range $folder, $_ := $secrets }}
            - { name: {{ $folder }}, mountPath: /etc/syncline/{{ $folder }}, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - { name: settings, configMap: { name: {{ $name }} } }
        {{- range $folder, $secret := $secrets }}
        - { name: {{ $folder }}, secret: { secretName: {{ quote $secret }}, defaultMode: 0440 } }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ quote .Values.persistence.size }} } }
