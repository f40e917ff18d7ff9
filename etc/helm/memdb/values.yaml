# The values of the MemDB chart. docs/reference/kubernetes.md of MemDB explains how to install, grow, shrink and upgrade.

image:
  # Yours: MemDB publishes no image. The Dockerfile is in etc/docker.
  repository: registry.example/memdb
  # Empty: the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the StatefulSet, and the beginning of all other names. Empty: the release's name, followed by "-memdb"
# unless it contains that word.
fullnameOverride: ""
clusterDomain: cluster.local

# For a small cluster, such as kind or k3s: the pods may share a machine, and each node reserves only 100m of CPU and 224Mi.
# It overrides antiAffinity and resources.requests.
trial: false

# The number of pods. Lower it only with `helm upgrade`, which lets the last pods hand over their data first.
replicas: 3
# Nodes in each pod. A node uses one core.
processes: 1

resources:
  requests:
    cpu: "1"
  limits:
    # storage.max_memory follows from this: ten elevenths of what it leaves beyond 576 MiB for each process.
    # Pods of 2Gi have room for applications with limits of 892 MiB together.
    memory: 2Gi

persistence:
  size: 10Gi
  # Empty: the default class.
  storageClass: ""

# Further settings of the nodes and the manager, by section, as in memdb.toml: { storage: { eviction: lru } }
config: {}

keys:
  # A secret with the entry keys.toml. Empty: the first installation makes the secret NAME-keys.
  existingSecret: ""

encryption:
  # A secret with the entry encryption.key, with which the nodes encrypt their volumes (docs/reference/encryption.md of MemDB).
  existingSecret: ""

tls:
  # It has no default, and must be stated. true encrypts all ports. false sends data and passwords in the clear.
  # enabled: true
  # A secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. Empty: the chart makes the secret NAME-tls
  # once, with an authority of its own, for ten years.
  existingSecret: ""
  # "accepted": also connections without TLS, while a running cluster changes over.
  plain: refused

# The service NAME-redis, port 6379.
redis:
  enabled: true

# The service NAME-sentinel, port 26379. It needs redis.enabled.
sentinel:
  enabled: true

# Port 7000 of the service NAME-redis, for clients of Redis Cluster. It needs redis.enabled.
redisCluster:
  enabled: true

# The service NAME-manager: dashboard and HTTP on port 8080, gRPC on 8081.
manager:
  enabled: true
  replicas: 1
  resources:
    requests:
      cpu: 100m
      memory: 256Mi

# "required": no two pods share a machine. "preferred": they may, as on a cluster of one machine.
antiAffinity: required

zones:
  # The label of the pod that names its zone. Kubernetes 1.35 and later copy it from the machine.
  label: topology.kubernetes.io/zone
  # "required": a pod waits rather than make the zones uneven. "preferred": it runs where it can.
  spread: preferred

# A new pod is ready after this time at the earliest, so that the others have its new address before the next pod
# restarts. It should be as long as the cluster's DNS caches an answer.
readinessDelaySeconds: 30

# If no pod serves, an upgrade replaces all pods at once, through the job NAME-repair-REVISION and a role that may delete them.
repair:
  enabled: true

# The CronJob NAME-backup, which exists once there is a target. docs/reference/backups.md of MemDB explains backups.
backup:
  # s3://BUCKET/PREFIX, or /backup with existingClaim.
  target: ""
  schedule: "0 * * * *"
  # A run is ended after this time, since a hung one would keep all later ones from starting.
  deadlineSeconds: 10800
  # A number of restore points, or a time such as 14d.
  keep: 48
  # Recipients of age: [age1...]
  encryptTo: []
  # Begins plain backups although the nodes encrypt their disks.
  unencrypted: false
  # Environment variables: { AWS_REGION: eu-central-1, AWS_ENDPOINT_URL: "https://s3.example" }
  env: {}
  # A secret whose entries become environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  # A secret whose entry ca.crt has the CA of the store's certificate.
  caSecret: ""
  # A service account that has a role at AWS, through web identity.
  serviceAccountName: ""
  # Whether the metadata service of the machine may be asked for credentials.
  instanceMetadata: false
  # A volume claim that is mounted at /backup.
  existingClaim: ""
  resources:
    requests:
      cpu: 100m
      memory: 512Mi

# The pod NAME-restore, in which you run `memdb restore` and `memdb backups`. It has the credentials and the volume of `backup`.
restore:
  enabled: false
  # A secret whose entries appear in /etc/memdb-identity, for --identity.
  identitySecret: ""

# Both need the Prometheus operator.
monitoring:
  podMonitor: false
  alertRules: false
  # The labels by which your Prometheus selects them.
  labels: {}

networkPolicy:
  enabled: false
  # Who may connect to the nodes and the manager, as `from` of a NetworkPolicy. Default: all pods of this namespace.
  clients:
    - podSelector: {}
  # Who may read the metrics.
  monitoring:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring

# These apply to all pods of the chart. The security contexts satisfy the Pod Security Standard "restricted".
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
