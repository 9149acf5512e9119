{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
spec:
  # A shard with three replicas survives the loss of one, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "syncline.selector" . | nindent 6 }}
