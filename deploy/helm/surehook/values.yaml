# Required: build deploy/Dockerfile and push it to your registry.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Required: a Secret with the master key and the first admin key.
# The chart never creates, changes or deletes a Secret.
keys:
  existingSecret: ""
  masterKeyField: master-key
  adminKeyField: admin-key

# A Secret with the PostgreSQL address. Without one, Surehook uses SQLite.
database:
  existingSecret: ""
  urlField: url

# More than one requires PostgreSQL.
replicaCount: 1

# The SQLite volume. Uninstalling the release keeps it.
persistence:
  existingClaim: ""
  storageClass: "" # empty: the cluster's default
  size: 10Gi

# The configuration file (docs/configuration.md), such as "retain: 168h".
# Secrets, and addresses with a password, go in extraEnv with valueFrom.
settings: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The entries of the sources file (docs/sources.md), which is stored in a ConfigMap.
sources: []
# A Secret with their secrets and certificates. Each field becomes the file
# /etc/surehook/sources/FIELD. For variables, use extraEnv with valueFrom.
sourceFiles:
  existingSecret: ""

# How long deliveries in flight may take to finish when a pod stops.
shutdownGraceSeconds: 10
# How long a pod may spend waiting for the database and migrating it.
startupTimeoutSeconds: 600

service:
  type: ClusterIP
  port: 8080
  annotations: {}

# Publishes every route except /metrics.
ingress:
  enabled: false
  host: ""
  className: ""
  tlsSecret: ""
  annotations: {}

# Created only for more than one replica.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Requires the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # A Secret with an API key that may read, for "metrics-auth: key".
  existingSecret: ""
  keyField: key

resources:
  requests:
    cpu: 100m
    memory: 256Mi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

serviceAccountName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
