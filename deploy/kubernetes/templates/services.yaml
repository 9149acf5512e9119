{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "syncline.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 7700, targetPort: client }
    - { name: api, port: 7701, targetPort: api }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncline.name" . }}-peers
  {{- include "syncline.metadata" . | nindent 2 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  # No node becomes ready before it has found the others.
  publishNotReadyAddresses: true
  selector: {{- include "syncline.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 7700, targetPort: client }
    - { name: api, port: 7701, targetPort: api }
    - { name: peer, port: 7702, targetPort: peer }
    {{- if .Values.replicaPort }}
    - { name: replica, port: 7703, targetPort: replica }
    {{- end }}
{{- $replicas := include "syncline.externalReplicas" . | fromYaml }}
{{- range $node, $address := include "syncline.externalAddresses" . | fromYaml }}
{{- $port := splitList ":" $address | last | int }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $node }}-external
  {{- include "syncline.metadata" $ | nindent 2 }}
  annotations: {{ toJson ($.Values.external.annotations | default dict) }}
spec:
  type: {{ $.Values.external.type | default "LoadBalancer" }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $node }}
  ports:
    - name: client
      port: {{ $port }}
      targetPort: client
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
    {{- with get $replicas $node }}
    - name: replica
      port: {{ splitList ":" . | last }}
      targetPort: replica
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ splitList ":" . | last }}
      {{- end }}
    {{- end }}
{{- end }}
