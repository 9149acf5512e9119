# SPDX-License-Identifier: Apache-2.0

# Raise this to add nodes. Before you lower it, let the last nodes leave, as README.md describes.
nodes: 3
# This many of the first nodes know each other by a list of `peers` instead of `seeds`, as all did under earlier charts.
# `helm upgrade` finds the number by itself, so set it only for `helm template` or Argo CD.
listedNodes: 0

image:
  # No image is published, so name the one that you built from deploy/docker/Dockerfile.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# These are settings of docs/CONFIGURATION.md, named like their flags, such as `log-level: debug`.
settings: {}

tls:
  enabled: true
  # This Secret has ca.crt, tls.crt and tls.key. Without it, the chart makes a certificate for ten years.
  existingSecret: ""
  # The chart's own certificate names this many nodes, and these DNS names. Both count only at the first installation.
  maxNodes: 32
  extraNames: []

auth:
  enabled: true
  # This Secret has the admin token as `token`. Without it, the chart makes one.
  existingSecret: ""

# This Secret has the keys of sealed values as `keys`. Set `cache-sealed` in the settings too.
cacheKeysSecret: ""
# This Secret has the password of the backing Redis as `password`. Set `memory` and `redis-url` in the settings too.
redisPasswordSecret: ""

persistence:
  size: 10Gi
  # The default is the cluster's default class.
  storageClass: ""

# A node fits its caches to its memory limit. A limit on processor time would delay its heartbeats.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: true
  # These may reach the Redis and HTTP ports. The default admits the release's namespace, and [] admits nobody.
  clients:
    - podSelector: {}

# This needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  # This Secret has a token with the grant `read node:*` as `token`.
  tokenSecret: ""

# With `required`, no two nodes share a machine. `preferred` also starts on a cluster with too few machines.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
# These provide further files, such as the one that `redis-tls-ca` names.
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local
# A rolling update gives each node this long to catch up before it stops the next.
minReadySeconds: 15

# The pod of this name may return with an empty disk as the node that it was. README.md has this and the next value.
rebuild: ""
# The pods mount their disks but run no node, so that a backup can be restored.
maintenance: false
