# docs/kubernetes.md explains these values. values.schema.json checks them.

# single: one server. group: servers with the same data, which elect a primary. cluster: shards.
# The shape of a release cannot change.
shape: single

# Build the image with packaging/container/Dockerfile, and push it to your registry.
image:
  repository: kvstash
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# Set one of the first two.
auth:
  password: ""
  existingSecret: ""
  existingSecretKey: password

group:
  members: 3
  name: mymaster # clients ask the sentinels for this name
  engine: "" # URLs of an etcd that you run, with commas, instead of the embedded one; it needs compaction
  engineSecret: "" # a Secret with the keys username and password, if that etcd has users

cluster:
  masters: 3
  replicas: 1 # of each primary
  # By default a failover loses no acknowledged write, except in a cache. This ends all exceptions.
  inSync: false
  # Lets an upgrade remove the last pods. Move their slots away first.
  allowShrink: false

tls:
  existingSecret: "" # has tls.crt, tls.key and ca.crt; setting it switches TLS on
  authClients: false # clients need a certificate, too

# Any parameter of kvstash.conf(5), as that file takes it. A list gives one line for each element.
settings:
  appendonly: "yes"

# The data lie in memory, so the limit is required. docs/containers.md shows how much it holds.
resources:
  requests:
    cpu: 100m
  limits:
    memory: 1Gi

persistence:
  enabled: true # false: a pod's files end with the pod
  size: 8Gi
  storageClass: "" # the default one

service:
  type: ClusterIP
  annotations: {}

# Both need the Prometheus Operator.
metrics:
  serviceMonitor: false
  alerts: false # they cover all releases, so switch them on in one
  labels: {} # by which your Prometheus selects both

backup:
  schedule: "" # as cron writes it; setting it switches backups on
  existingClaim: "" # the PersistentVolumeClaim for the files
  overwrite: false # true: one file; false: one for each run, and nothing deletes them
  upload: "" # a shell command that gets each checked file as $BACKUP_FILE
  image: "" # the server's image with the programs of that command
  existingSecret: "" # its keys become variables of that command
  resources:
    requests:
      cpu: 100m
      memory: 64Mi

secondSite:
  from: "" # HOST:PORT of the first site, or several with commas; this release becomes its copy
  existingSecret: "" # with the first site's password under the key `password`
  existingClaim: "" # the PersistentVolumeClaim for snapshots, and for data that a new copy replaces
  options: [] # of kvstash-cli move, such as --from-tls
  resources:
    requests:
      cpu: 100m
      memory: 128Mi

# Lets an upgrade of a group or cluster begin while a pod is not ready. A second pod may stop then.
allowUnready: false

# Must be longer than a handover and a save together.
terminationGracePeriodSeconds: 120

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
shareProcessNamespace: false
