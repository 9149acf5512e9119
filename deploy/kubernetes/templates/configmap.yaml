{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $nodes := include "syncline.nodes" (list . .Values.nodes) | fromYaml }}
{{- $listed := include "syncline.nodes" (list . (include "syncline.listedNodes" .)) | fromYaml }}
{{- $external := include "syncline.externalAddresses" . | fromYaml }}
{{- $replicas := include "syncline.externalReplicas" . | fromYaml }}
{{- $peers := list }}
{{- range $node, $host := $listed }}
{{- $peers = append $peers (printf "%s=%s:7702" $node $host) }}
{{- end }}
{{- if and .Values.rebuild (not (hasKey $nodes .Values.rebuild)) }}
{{- fail (printf "The value of rebuild must be one of %s." (keys $nodes | sortAlpha | join ", ")) }}
{{- end }}
{{- /* These settings stay out of the pods' template, so that scaling and `rebuild` restart no node. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "syncline.name" . }}-nodes
  {{- include "syncline.metadata" . | nindent 2 }}
data:
  {{- range $node, $host := $nodes }}
  {{- $settings := dict "node-id" $node "accept-data-loss" (eq $node $.Values.rebuild) }}
  {{- if hasKey $listed $node }}
  {{- $_ := set $settings "peers" (join "," $peers) }}
  {{- else }}
  {{- $_ := set $settings "seeds" (printf "%s:7702" (include "syncline.peersHost" $)) }}
  {{- $_ := set $settings "bootstrap-expect" (int $.Values.nodes) }}
  {{- $_ := set $settings "advertise" (printf "%s:7702" $host) }}
  {{- $_ := set $settings "rejoin" true }}
  {{- end }}
  {{- with get $external $node }}
  {{- $_ := set $settings "advertise-client" . }}
  {{- end }}
  {{- with get $replicas $node }}
  {{- $_ := set $settings "replica-port" 7703 }}
  {{- $_ := set $settings "advertise-replica" . }}
  {{- end }}
  {{ $node }}.json: |
    {{- toPrettyJson $settings | nindent 4 }}
  {{- end }}
{{- if include "syncline.hasEarlierPods" . }}
---
{{- /* The pods that have not been replaced yet must find their settings as they were. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "syncline.name" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
data: {{ (lookup "v1" "ConfigMap" .Release.Namespace (include "syncline.name" .)).data | toJson }}
{{- end }}
