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
