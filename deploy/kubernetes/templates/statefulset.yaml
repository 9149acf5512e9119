{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $name := include "syncline.name" . }}
{{- $template := include "syncline.node" . }}
{{- $disks := printf "%s %s" .Values.persistence.size (.Values.persistence.storageClass | default "") | trim }}
{{- $annotations := dict "syncline/template" (fromYaml $template | toJson | sha256sum) "syncline/disks" $disks }}
{{- $_ := include "syncline.check" (list . $annotations) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "syncline.metadata" . | nindent 2 }}
  annotations: {{ toJson $annotations }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.nodes }}
  # The first node cannot become ready alone, so an ordered start would never get to the second.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "syncline.selector" . | nindent 6 }}
  template: {{- $template | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ quote .Values.persistence.size }} } }
