# SPDX-License-Identifier: Apache-2.0

# The number of nodes. Raise it to add some. Before you lower it, let the last nodes leave, as README.md describes.
nodes: 3
# The number of first nodes that know each other by a list of `peers` instead of `seeds`, as all did under earlier
# charts. `helm upgrade` finds the number by itself, so set it only for `helm template` or Argo CD.
listedNodes: 0

image:
  # The image that you built from deploy/docker/Dockerfile. None is published.
  repository: ""
  # The image's tag, by default the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Settings of docs/CONFIGURATION.md, named like their flags, such as `log-level: debug`.
settings: {}

tls:
  enabled: true
  # The Secret with ca.crt, tls.crt and tls.key. Without it, the chart makes a certificate for 824 days.
  existingSecret: ""
  # The Secret with the tls.crt and tls.key that clients are shown instead, such as one from cert-manager.
  serverSecret: ""
  # The number of nodes and the further DNS names in the chart's own certificate. Both count only when it is made.
  maxNodes: 32
  extraNames: []

auth:
  enabled: true
  # The Secret with the admin token as `token`. Without it, the chart makes one.
  existingSecret: ""

# The key from which the credentials of SQS clients are derived. It counts only with `auth.enabled`.
sqs:
  # Whether the nodes get a key.
  enabled: true
  # The Secret with the key as `keys`. Without it, the chart makes one if it also makes the admin token.
  existingSecret: ""

# The Secret with the keys of encrypted values as `keys`. Set `cache-sealed` in the settings too.
cacheKeysSecret: ""
# The Secret with the password of the backing Redis as `password`. Set `memory` and `redis-url` in the settings too.
redisPasswordSecret: ""

persistence:
  # The size of new disks. README.md says how to change it.
  size: 10Gi
  # The class of the volumes, by default the cluster's default class.
  storageClass: ""

# A node's resources. It fits its caches to its memory limit. A limit on processor time would delay its heartbeats.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

service:
  type: ClusterIP
  annotations: {}

# Whether the nodes open port 7703 as replicas, for Sentinel clients that check the role of one.
replicaPort: false

# A Service for each node, by which Sentinel clients outside of Kubernetes reach the node that they are sent to.
external:
  # The `host:port` of each node, in their order, as those clients see it. README.md says what else to set.
  addresses: []
  # With replicaPort, a further port for each of those hosts.
  replicaPorts: []
  # With NodePort, the port of an address is the node port.
  type: LoadBalancer
  annotations: {}

networkPolicy:
  enabled: true
  # The sources that may reach the Redis and HTTP ports. The default admits the release's namespace, and [] nobody.
  clients:
    - podSelector: {}

# A ServiceMonitor, which needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  # The Secret with a token that has the grant `read node:*` as `token`.
  tokenSecret: ""

# A CronJob that writes dated backups onto a disk of yours. README.md says how to make it.
backup:
  # The PersistentVolumeClaim of that disk. Without one there is no CronJob.
  claim: ""
  schedule: "0 3 * * *"
  # The zone of that time. One with summer time may skip or repeat a run.
  timeZone: Etc/UTC
  keep: 7
  # A shell command that copies the file {} elsewhere, such as
  # `rclone copy --s3-no-check-bucket {} s3:my-bucket/syncline`.
  upload: ""
  # An image that has that tool beside the program, and a Secret whose keys become its variables.
  image: ""
  envSecret: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 512Mi }

# The spread of the nodes. With `required`, no two share a machine. `preferred` also starts with too few machines.
antiAffinity: preferred
# The label of a pod that its node takes as its `zone`, such as topology.kubernetes.io/zone. See README.md.
zoneLabel: ""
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
# Volumes with further files, such as the one that `redis-tls-ca` names.
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local
# The time that a rolling update gives each node to catch up before it stops the next.
minReadySeconds: 15
# The longest time for which the node of a deleted pod keeps running while another node is down.
maxStopDelaySeconds: 86400

# Consent for one upgrade to go ahead although pods are down. README.md says when to give it.
skipChecks: false
# The pod that may return with an empty disk as the node that it was. README.md has this and the next value.
rebuild: ""
# Whether the pods mount their disks but run no node, so that a backup can be restored.
maintenance: false
