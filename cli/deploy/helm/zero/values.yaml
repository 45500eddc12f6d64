# docs/start/kubernetes.md explains the chart.

# The start of every name, at most 25 characters. Empty: the release's name, with "-zero" unless it contains "zero".
fullnameOverride: ""

image:
  repository: zero
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
# As in a pod: [{name: registry-login}]
imagePullSecrets: []

# Set these to null where the platform assigns them.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000

# preferred: pods of one kind share a node only if they must. required: database pods never do, nor keepers.
# The affinity of each section is added to this rule.
spread: preferred

# The pause between two keepers or database pods in a rollout. It must outlast the DNS caches, which have the pod's old address.
minReadySeconds: 30

# The first account. Its name and database cannot change later.
application:
  username: app
  database: app
  # A Secret of yours with the password, in place of the generated NAME-app.
  existingSecret: ""
  passwordKey: password
  # Turn on the replay of this user's transactions after a failover. false leaves the user's setting as it is.
  replay: true

database:
  # mariadb or mysql. It cannot change later.
  flavor: mariadb
  # Empty: mariadb:10.11 or mysql:8.4.
  image: ""
  # Servers, including the primary. With 2, writes wait while either restarts, unless writeAlone (asynchronous fallback) is true.
  # 1 is for development. It can grow later, but a group never shrinks to 1.
  replicas: 3
  # true: the primary goes on while no replica acknowledges. Those writes are lost if its volume is lost.
  # false turns that off again, and null keeps what the configuration says.
  writeAlone: null
  # TLS between the proxies and the servers. With null, a new installation has it, and an upgrade changes nothing.
  encrypt: null
  # Settings of all servers, as for zeroctl group set, such as max_connections: 500. A change restarts no pod.
  # Unless it is set, the buffer pool is sized by the memory of resources: the limit, or else the request.
  serverSettings: {}
  # Text of my.cnf for other options. It begins in the section [mysqld].
  config: ""
  # SQL for a new release, as {01-schema.sql: TEXT}, and a ConfigMap with further .sql and .sql.gz files.
  # They run once, in the order of their names, as root in application.database. A release with restore skips them.
  initScripts: {}
  initConfigMap: ""
  storage:
    # A clone or a restore test needs room for a second copy of the data.
    size: 10Gi
    # Empty: the cluster's default class.
    className: ""
  # For the hand-over, and then the server's shutdown.
  terminationGracePeriodSeconds: 300
  # For a cloud's workload identity. The pods get no token for the Kubernetes API.
  serviceAccountName: ""
  resources:
    requests: {cpu: 250m, memory: 512Mi}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zeroagent, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []
  # Further containers. One that is not ready makes its pod count as absent.
  sidecars: []

keeper:
  # Empty: image.tag. With it an upgrade reaches the keepers first.
  imageTag: ""
  storage:
    size: 2Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zerokeeper, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []
  # Further containers. One that is not ready makes its pod count as absent.
  sidecars: []

proxy:
  replicas: 2
  # How long a stopping proxy still accepts connections, until the Service has dropped it on every node.
  stopDelaySeconds: 10
  service:
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zeroproxy, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []
  # Further containers. One that is not ready makes its pod count as absent.
  sidecars: []

# Either claim or s3.url turns backups on. Only "zeroctl backup disable db" turns them off.
backup:
  # An existing volume claim that all database pods can mount at once.
  claim: ""
  s3:
    # s3://BUCKET/PREFIX
    url: ""
    endpoint: ""
    region: ""
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    credentialsSecret: ""
  # A Secret with the file backup.key of "zeroctl backup keygen". It turns encryption on.
  keySecret: ""
  # Further flags of "zeroctl backup enable", such as retention: 30d.
  settings: {}

# Either claim or s3.url starts a new release from a backup. The keys are those of backup. The repository is only read.
restore:
  claim: ""
  s3:
    url: ""
    endpoint: ""
    region: ""
    credentialsSecret: ""
  keySecret: ""
  # The host group that made the backup. Empty: db, as in every release of this chart.
  group: ""
  # Further flags of "zeroctl backup restore", such as to-time: "2026-03-01T14:30:00Z".
  settings: {}

# With a type, the Service NAME-site lets a second site reach the keepers. That site must also reach the proxies' Service.
site:
  service:
    type: ""
    annotations: {}
    loadBalancerSourceRanges: []

# Limits incoming connections to the release's own pods and these peers, which are written as in a NetworkPolicy's "from".
networkPolicy:
  enabled: false
  # Ports 3306 and 6034 of the proxies, which also admit loadBalancerSourceRanges. Empty: the pods of this namespace.
  clients: []
  # Ports 7101, 7201 and 7301.
  metrics: []
  # A second site: port 7001 of the keepers, which also admits its loadBalancerSourceRanges, and port 3306 of the proxies.
  site: []
  # Port 7400.
  console: []

console:
  # On its own, this gives a read-only console for kubectl port-forward.
  enabled: false
  # With these two it gets a Service: the https address of your ingress, and a Secret with logins.yaml
  # and the files that it names in /etc/zero-logins.
  url: ""
  loginsSecret: ""
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

prometheus:
  # Put prometheus.io/scrape and prometheus.io/port on the pods.
  annotations: false
  # A PodMonitor and a PrometheusRule, for the Prometheus Operator. One release's rules cover all fleets.
  podMonitor: false
  rules: false
  # The labels by which your Prometheus selects those two.
  labels: {}

# The pods that create the Secrets, configure the fleet and carry out rollouts.
jobs:
  # false leaves a new fleet without a host group.
  apply: true
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
