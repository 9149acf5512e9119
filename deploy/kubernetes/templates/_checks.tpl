{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{/*
Takes the chart's context and a pod's name. A pod is `ready`, `idle` if its node runs but is not ready, as after it has
left, or `down`. On a machine that has failed, the container's own status stays ready.
*/}}
{{- define "syncline.podState" -}}
{{- $pod := lookup "v1" "Pod" (first .).Release.Namespace (last .) }}
{{- $state := "down" }}
{{- range dig "status" "containerStatuses" list $pod }}
{{- if and (eq .name "syncline") (hasKey (.state | default dict) "running") (not .ready) }}
{{- $state = "idle" }}
{{- end }}
{{- end }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $state = "ready" }}{{ end }}
{{- end }}
{{- $state }}
{{- end }}

{{/* Takes the chart's context and the StatefulSet's annotations, and refuses an upgrade that would do harm. */}}
{{- define "syncline.check" -}}
{{- $chart := first . }}
{{- $values := $chart.Values }}
{{- $name := include "syncline.name" $chart }}
{{- $installed := dig "metadata" "annotations" dict (lookup "apps/v1" "StatefulSet" $chart.Release.Namespace $name) }}
{{- $disks := get $installed "syncline/disks" }}
{{- if and $disks (ne $disks (get (last .) "syncline/disks")) }}
{{- $remedy := printf "Grow them as README.md says, and run: kubectl delete statefulset %s --cascade=orphan" $name }}
{{- fail (printf "Kubernetes cannot change the disks of a StatefulSet, which are %s. %s" $disks $remedy) }}
{{- end }}

{{- $restarts := ne (get $installed "syncline/template") (get (last .) "syncline/template") }}
{{- $unready := "" }}
{{- range $number := include "syncline.installedFiles" $chart | fromJson | len | until }}
{{- $node := printf "%s-%d" $name $number }}
{{- $state := include "syncline.podState" (list $chart $node) }}
{{- if lt $number (int $values.nodes) }}
{{- if ne $state "ready" }}
{{- $unready = $node }}
{{- else if and $restarts $values.maintenance }}
{{- fail "Maintenance stops all nodes, so set it in a new installation, as README.md describes." }}
{{- else if and $restarts $unready (not $values.skipChecks) }}
{{- /* The controller begins with the last pod, and waits for none before it. */}}
{{- $remedy := "Repair it first, or set skipChecks=true if it needs this upgrade." }}
{{- fail (printf "The upgrade would stop %s while %s is not ready. %s" $node $unready $remedy) }}
{{- end }}
{{- else if eq $state "ready" }}
{{- fail (printf "%s still serves. Run syncline cluster leave %s --wait before you lower nodes." $node $node) }}
{{- else if and (or (eq $state "down") $unready) (not $values.skipChecks) }}
{{- $remedy := "Set skipChecks=true if syncline cluster status does not list it." }}
{{- fail (printf "%s may not have left, because %s is down. %s" $node ($unready | default "it") $remedy) }}
{{- end }}
{{- end }}
{{- end }}
