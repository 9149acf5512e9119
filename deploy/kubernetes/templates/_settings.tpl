{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- define "syncline.ownSettings" -}}
{{- /* The root of a volume belongs to root, so the node makes a folder of its own. */}}
data-dir: /var/lib/syncline/data
{{- if .Values.tls.enabled }}
tls-ca: /etc/syncline/tls/ca.crt
tls-cert: /etc/syncline/tls/tls.crt
tls-key: /etc/syncline/tls/tls.key
{{- end }}
{{- if .Values.tls.serverSecret }}
tls-server-cert: /etc/syncline/tls-server/tls.crt
tls-server-key: /etc/syncline/tls-server/tls.key
{{- end }}
{{- if .Values.auth.enabled }}
admin-token-file: /etc/syncline/admin/token
{{- end }}
{{- if include "syncline.sqsSecret" . }}
sqs-key-file: /etc/syncline/sqs/keys
{{- end }}
{{- if .Values.cacheKeysSecret }}
cache-keys-file: /etc/syncline/cache/keys
{{- end }}
{{- if .Values.redisPasswordSecret }}
redis-password-file: /etc/syncline/redis/password
{{- end }}
{{- end }}

{{/*
Lists the settings that all nodes share as variables. Those belong to a pod for its whole life, whereas a ConfigMap
would hand a wrong setting to every container that restarts.
*/}}
{{- define "syncline.variables" -}}
{{- $settings := include "syncline.ownSettings" . | fromYaml }}
{{- $reserved := list "config" "node-id" "client-port" "http-port" "peer-port" "accept-data-loss" }}
{{- $reserved = concat $reserved (list "peers" "seeds" "bootstrap-expect" "advertise" "rejoin" "data-pool") }}
{{- $reserved = concat $reserved (keys $settings) (list "admin-token" "cache-keys" "sqs-key" "redis-password") }}
{{- $reserved = concat $reserved (list "advertise-client" "replica-port" "advertise-replica") }}
{{- if .Values.replicaPort }}
{{- $_ := set $settings "replica-port" 7703 }}
{{- end }}
{{- if .Values.zoneLabel }}
{{- $reserved = append $reserved "zone" }}
- { name: SYNCLINE_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ .Values.zoneLabel }}']" } } }
{{- end }}
{{- $_ := set $settings "host" "0.0.0.0" }}
{{- range $written, $value := .Values.settings }}
{{- $key := regexReplaceAll "[._]" (lower $written) "-" }}
{{- if has $key $reserved }}
{{- fail (printf "The chart manages settings.%s, so remove it and see values.yaml." $written) }}
{{- end }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- if not (or $settings.insecure (and .Values.tls.enabled .Values.auth.enabled)) }}
{{- fail "A cluster without TLS or without tokens needs settings.insecure=true." }}
{{- end }}
{{- if and .Values.tls.serverSecret (not .Values.tls.enabled) }}
{{- fail "The certificate in tls.serverSecret needs tls.enabled=true." }}
{{- end }}
{{- range $key, $value := $settings }}
{{- /* Helm would print a large number with an exponent, and Kubernetes would expand $(NAME). */}}
{{- $text := ternary (toString $value) (toJson $value) (kindIs "string" $value) | replace "$" "$$" }}
- { name: {{ printf "SYNCLINE_%s" (upper $key | replace "-" "_") | quote }}, value: {{ quote $text }} }
{{- end }}
{{- end }}
