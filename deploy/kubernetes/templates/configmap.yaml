{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $nodes := include "syncline.nodes" . | fromYaml }}
{{- if and .Values.rebuild (not (hasKey $nodes .Values.rebuild)) }}
{{- fail (printf "The value of rebuild must be one of %s." (keys $nodes | sortAlpha | join ", ")) }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "syncline.name" .) }}
{{- if ne (len .data) (len $nodes) }}
{{- fail (printf "This cluster has %d nodes, and their number cannot be changed." (len .data)) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
data:
  {{- range $node, $_ := $nodes }}
  {{- $settings := set (include "syncline.settings" $ | fromJson) "node-id" $node }}
  {{ $node }}.json: |
    {{- set $settings "accept-data-loss" (eq $node $.Values.rebuild) | toPrettyJson | nindent 4 }}
  {{- end }}
