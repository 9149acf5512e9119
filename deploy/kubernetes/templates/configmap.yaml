{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $nodes := include "syncline.nodes" (list . .Values.nodes) | fromYaml }}
{{- $listed := include "syncline.nodes" (list . (include "syncline.listedNodes" .)) | fromYaml }}
{{- if and .Values.rebuild (not (hasKey $nodes .Values.rebuild)) }}
{{- fail (printf "The value of rebuild must be one of %s." (keys $nodes | sortAlpha | join ", ")) }}
{{- end }}
{{- /* Two nodes that go at once may have two of a shard's three copies. A node that has left is not ready. */}}
{{- range $file, $_ := (lookup "v1" "ConfigMap" .Release.Namespace (include "syncline.name" .)).data }}
{{- $node := trimSuffix ".json" $file }}
{{- if not (hasKey $nodes $node) }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $node) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "%s still serves. Run syncline cluster leave %s --wait before you lower nodes." $node $node) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
data:
  {{- range $node, $host := $nodes }}
  {{- $settings := set (include "syncline.settings" $ | fromJson) "node-id" $node }}
  {{- /* These stay out of the pods' checksum, so that scaling restarts no node. */}}
  {{- if not (hasKey $listed $node) }}
  {{- $_ := set (unset $settings "peers") "seeds" (printf "%s:7702" (include "syncline.peersHost" $)) }}
  {{- $_ := set $settings "bootstrap-expect" (int $.Values.nodes) }}
  {{- $_ := set $settings "advertise" (printf "%s:7702" $host) }}
  {{- $_ := set $settings "rejoin" true }}
  {{- end }}
  {{ $node }}.json: |
    {{- set $settings "accept-data-loss" (eq $node $.Values.rebuild) | toPrettyJson | nindent 4 }}
  {{- end }}
