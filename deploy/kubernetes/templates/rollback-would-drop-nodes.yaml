{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
A rollback renders nothing, so no check of a template can stop it. Instead, each node but the first has an empty,
immutable ConfigMap. Before a rollback, a hook makes the one of the first node that its revision lacks, which fails if
that node is there. Helm's error names this file and the node.
*/}}
{{- $name := include "syncline.name" . }}
{{- range untilStep 1 (int (add1 .Values.nodes)) 1 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-{{ . }}-must-leave-first
  {{- include "syncline.metadata" $ | nindent 2 }}
{{- if eq . (int $.Values.nodes) }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: hook-succeeded
data: { rollback: "true" }
{{- else }}
immutable: true
{{- end }}
{{- end }}
