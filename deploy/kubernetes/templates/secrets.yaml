{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
Like the disks, these Secrets outlive the release. They are hooks that are rendered only while they are missing, because
a rollback would write back whatever a revision's manifest holds.
*/}}
{{- define "syncline.missingSecret" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ last . }}
  {{- include "syncline.metadata" (first .) | nindent 2 }}
  annotations: { helm.sh/hook: "pre-install,pre-upgrade", helm.sh/resource-policy: keep }
{{- end }}

{{- $name := include "syncline.name" . }}
{{- /* Earlier charts had them in the manifest, and Helm deletes what leaves it unless the live object is marked. */}}
{{- if not (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" $name)) }}
{{- range $kind := lookup "v1" "ConfigMap" .Release.Namespace $name | empty | ternary list (list "tls" "admin") }}
{{- $secret := lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s" $name $kind) }}
{{- if and $secret (ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" $secret) "keep") }}
{{- $remedy := printf "kubectl annotate secret %s-%s helm.sh/resource-policy=keep" $name $kind }}
{{- fail (printf "Helm could delete a Secret that was replaced by hand. First run: %s" $remedy) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- with dig "data" "tls.crt" "" (lookup "v1" "Secret" .Release.Namespace (include "syncline.tlsSecret" .)) }}
{{- /* A node refuses a certificate without its name, and names stand as plain text in the decoded certificate. */}}
{{- $last := printf "%s-%d" $name (sub $.Values.nodes 1) }}
{{- if not (b64dec . | splitList "-----" | rest | rest | first | nospace | b64dec | lower | contains $last) }}
{{- fail (printf "The nodes' certificate does not name %s. README.md says how to replace it." $last) }}
{{- end }}
{{- else }}
{{- $authority := dict }}
{{- with (lookup "v1" "Secret" .Release.Namespace (printf "%s-authority" $name)).data }}
{{- $authority = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
{{- $authority = genCAWithKey "Syncline authority" 3650 (genPrivateKey "ecdsa") }}
{{- include "syncline.missingSecret" (list . (printf "%s-authority" $name)) }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $authority.Cert }}
  tls.key: {{ b64enc $authority.Key }}
{{- end }}
{{- $short := printf "%s.%s" $name .Release.Namespace }}
{{- $nodes := include "syncline.nodes" (list . (max .Values.nodes .Values.tls.maxNodes)) | fromYaml }}
{{- $names := list "localhost" $name $short (printf "%s.svc" $short) (include "syncline.host" .) }}
{{- $names = concat $names (keys $nodes) (values $nodes) .Values.tls.extraNames }}
{{- /* Apple's clients accept 825 days, and both ends of the period count. */}}
{{- $own := genSignedCertWithKey $name (list "127.0.0.1" "::1") $names 824 $authority (genPrivateKey "ecdsa") }}
{{- include "syncline.missingSecret" (list . (include "syncline.tlsSecret" .)) }}
type: kubernetes.io/tls
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $own.Cert }}
  tls.key: {{ b64enc $own.Key }}
{{- end }}
{{- end }}

{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (include "syncline.adminSecret" .)) }}
{{- include "syncline.missingSecret" (list . (include "syncline.adminSecret" .)) }}
data:
  token: {{ randAlphaNum 48 | b64enc }}
{{- end }}
{{- end }}

{{- with include "syncline.sqsSecret" . }}
{{- if not (or ($.Values.sqs).existingSecret (lookup "v1" "Secret" $.Release.Namespace .)) }}
{{- include "syncline.missingSecret" (list $ .) }}
data:
  keys: {{ randBytes 32 | sha256sum | b64enc }}
{{- end }}
{{- end }}
