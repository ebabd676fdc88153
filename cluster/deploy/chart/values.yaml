# docs/operating/kubernetes.md explains the chart.

# The number of nodes: 1, or at least 3. A node's id is the ordinal of its pod.
replicas: 3

image:
  repository: ottla
  tag: ""  # the chart's version
  pullPolicy: IfNotPresent
  pullSecrets: []  # names

# TLS, authentication and ACLs. It cannot be changed after the installation.
secure:
  enabled: true
  # A Secret with the keys bootstrap-secret (at least 32 characters) and admin-password. Without it the chart generates one.
  existingSecret: ""

# Further settings of the nodes, such as log.retention.hours. With three nodes or more, min.insync.replicas is 2.
settings: {}

storage:
  size: 10Gi
  className: ""  # the default class

# A Service for each pod, for clients outside Kubernetes.
external:
  addresses: []  # host:port for each pod, in the order of the ordinals
  type: LoadBalancer  # or NodePort; then the ports of the addresses are the node ports
  annotations: {}  # of each Service; {host} stands for the host of its address
  allowPlaintext: false

# A node handles requests on one core, and busy TLS connections on up to three more.
# Its memory limit includes the page cache that it uses.
# Half of the limit is the default of ottla.memory.budget.bytes.
# If you request more memory than the limit, raise the limit too. Otherwise Kubernetes refuses the pods.
resources:
  requests:
    cpu: 500m
    memory: 512Mi
  limits:
    memory: 2Gi

# Runs `ottla mirror` into this cluster, until its topics are promoted.
mirror:
  from: ""  # host:port of the source; empty: no mirror runs
  args: []  # further options, such as --topics=orders.* or --from-config=/etc/ottla-secrets/source.properties
  # A Secret that is mounted at /etc/ottla-secrets. A secure cluster needs it, with a client's settings in client.properties.
  existingSecret: ""
  env: []
  serviceAccountName: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}

# Runs `ottla backup --follow` of this cluster. The other values are as for the mirror.
backup:
  archive: ""  # s3://BUCKET/PREFIX; empty: no backup runs
  interval: 1m
  keep: 30d
  args: []
  existingSecret: ""
  env: []  # the variables AWS_*
  serviceAccountName: ""  # for web identity
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

# Who may connect to the pods. The lists have peers as in a NetworkPolicy's `from`.
networkPolicy:
  enabled: true
  # For Kafka's port and the schema registry. Empty: everybody if the cluster is secure, and otherwise its namespace.
  clients: []
  metrics: []  # the same for the metrics

# Set runAsUser, runAsGroup and fsGroup to null where the platform assigns them.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault

clusterDomain: cluster.local
terminationGracePeriodSeconds: 60

# These go into the pod as they are. Settings can refer to the variables as ${env:NAME}, and to files as ${file:PATH}.
env: []
volumes: []
volumeMounts: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
