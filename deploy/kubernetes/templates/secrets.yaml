{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* A node refuses a certificate without its name, and names stand as plain text in the decoded certificate. */}}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- with dig "data" "tls.crt" "" (lookup "v1" "Secret" .Release.Namespace (include "syncline.tlsSecret" .)) }}
{{- $last := printf "%s-%d" (include "syncline.name" $) (sub $.Values.nodes 1) }}
{{- if not (b64dec . | splitList "-----" | rest | rest | first | nospace | b64dec | lower | contains $last) }}
{{- fail (printf "The nodes' certificate does not name %s. README.md says how to replace it." $last) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Like the disks, these Secrets are made once and outlive the release. */}}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "syncline.tlsSecret" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "syncline.tlsSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $name := include "syncline.name" . }}
  {{- $short := printf "%s.%s" $name .Release.Namespace }}
  {{- $nodes := include "syncline.nodes" (list . (max .Values.nodes .Values.tls.maxNodes)) | fromYaml }}
  {{- $names := list "localhost" $name $short (printf "%s.svc" $short) (include "syncline.host" .) }}
  {{- $names = concat $names (keys $nodes) (values $nodes) .Values.tls.extraNames }}
  {{- $authority := genCAWithKey "Syncline authority" 3650 (genPrivateKey "ecdsa") }}
  {{- $own := genSignedCertWithKey $name (list "127.0.0.1" "::1") $names 3650 $authority (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $own.Cert }}
  tls.key: {{ b64enc $own.Key }}
  {{- end }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "syncline.adminSecret" . }}
  {{- include "syncline.metadata" . | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "syncline.adminSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  token: {{ randAlphaNum 48 | b64enc }}
  {{- end }}
{{- end }}
