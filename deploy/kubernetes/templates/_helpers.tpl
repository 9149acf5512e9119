{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{/* Kubernetes appends 11 characters to a StatefulSet's name, for a label of at most 63. */}}
{{- define "syncline.name" -}}
{{- $name := ternary .Release.Name (printf "%s-syncline" .Release.Name) (contains "syncline" .Release.Name) -}}
{{- $name | replace "." "-" | trunc 52 | trimAll "-" -}}
{{- end }}

{{- define "syncline.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "syncline.host" -}}
{{ include "syncline.name" . }}.{{ include "syncline.domain" . }}
{{- end }}

{{- define "syncline.peersHost" -}}
{{ include "syncline.name" . }}-peers.{{ include "syncline.domain" . }}
{{- end }}

{{/* Takes the chart's context and a count, and maps the names of that many nodes to their hosts. */}}
{{- define "syncline.nodes" -}}
{{- $chart := first . -}}
{{- $name := include "syncline.name" $chart -}}
{{- range until (int (last .)) }}
{{ $name }}-{{ . }}: {{ $name }}-{{ . }}.{{ include "syncline.peersHost" $chart }}
{{- end }}
{{- end }}

{{/* Maps the nodes to their addresses for clients outside. It is empty if there are none. */}}
{{- define "syncline.externalAddresses" -}}
{{- with (.Values.external).addresses }}
{{- if lt (len .) (int $.Values.nodes) }}
{{- fail (printf "external.addresses needs an address for each of the %d nodes." (int $.Values.nodes)) }}
{{- end }}
{{- range until (int $.Values.nodes) }}
{{ include "syncline.name" $ }}-{{ . }}: {{ index $.Values.external.addresses . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Maps each node to the address of its replica port outside of Kubernetes, if it has one. */}}
{{- define "syncline.externalReplicas" -}}
{{- if and .Values.replicaPort (.Values.external).addresses }}
{{- $ports := .Values.external.replicaPorts | default list }}
{{- if lt (len $ports) (int .Values.nodes) }}
{{- fail (printf "external.replicaPorts needs a port for each of the %d nodes." (int .Values.nodes)) }}
{{- end }}
{{- range until (int .Values.nodes) }}
{{- $host := regexReplaceAll ":[0-9]+$" (index $.Values.external.addresses .) "" }}
{{ include "syncline.name" $ }}-{{ . }}: {{ printf "%s:%d" $host (int (index $ports .)) | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Maps the files of the installed nodes to their text. Earlier charts gave the ConfigMap the plain name. */}}
{{- define "syncline.installedFiles" -}}
{{- $name := include "syncline.name" . }}
{{- $earlier := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" $name) | default $earlier }}
{{- $installed.data | default dict | toJson }}
{{- end }}

{{/* Is empty unless a pod reads all its settings from the ConfigMap of an earlier chart. */}}
{{- define "syncline.hasEarlierPods" -}}
{{- range $file, $_ := (lookup "v1" "ConfigMap" .Release.Namespace (include "syncline.name" .)).data }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (trimSuffix ".json" $file) }}
{{- dig "metadata" "annotations" "checksum/settings" "" $pod }}
{{- end }}
{{- end }}

{{/*
This many nodes get `peers`. Those that have the list keep it, because they need it until their upgrade is finished,
and because an older image knows no `seeds`. A restore needs it to know the new cluster's members.
*/}}
{{- define "syncline.listedNodes" -}}
{{- $found := 0 }}
{{- range include "syncline.installedFiles" . | fromJson }}
{{- if (fromJson .).peers }}{{ $found = add1 $found }}{{ end }}
{{- end }}
{{- ternary .Values.nodes (.Values.listedNodes | default $found) .Values.maintenance | min .Values.nodes }}
{{- end }}

{{- define "syncline.release" -}}
app.kubernetes.io/name: syncline
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "syncline.selector" -}}
{{ include "syncline.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Ends within the labels, so that more can follow. */}}
{{- define "syncline.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "syncline.release" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "syncline.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "syncline.name" .)) }}
{{- end }}

{{- define "syncline.adminSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-admin" (include "syncline.name" .)) }}
{{- end }}

{{/*
Is empty if the nodes get no SQS key. Whoever brings the admin token may render without `lookup`, where a key of the
chart's would change at every run. With --reuse-values, `sqs` may be missing.
*/}}
{{- define "syncline.sqsSecret" -}}
{{- $sqs := .Values.sqs | default dict }}
{{- if and .Values.auth.enabled (dig "enabled" true $sqs) }}
{{- $own := empty .Values.auth.existingSecret | ternary (printf "%s-sqs" (include "syncline.name" .)) "" }}
{{- $sqs.existingSecret | default $own }}
{{- end }}
{{- end }}

{{/* Maps each folder below /etc/syncline to the Secret that is mounted there. */}}
{{- define "syncline.secrets" -}}
{{ if .Values.tls.enabled }}tls: {{ include "syncline.tlsSecret" . | quote }}{{ end }}
{{ with .Values.tls.serverSecret }}tls-server: {{ quote . }}{{ end }}
{{ if .Values.auth.enabled }}admin: {{ include "syncline.adminSecret" . | quote }}{{ end }}
{{ with include "syncline.sqsSecret" . }}sqs: {{ quote . }}{{ end }}
{{ with .Values.cacheKeysSecret }}cache: {{ quote . }}{{ end }}
{{ with .Values.redisPasswordSecret }}redis: {{ quote . }}{{ end }}
{{- end }}

{{- define "syncline.pod" -}}
automountServiceAccountToken: false
# The variables that Kubernetes makes for Services would look like settings.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with $value }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "syncline.container" -}}
{{- $repository := required "Set image.repository to your image of Syncline." .Values.image.repository -}}
image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
