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
spread: preferred

# The pause between two keepers or database pods in a rollout. It must outlast the DNS caches, which have the pod's old address.
minReadySeconds: 30

# The first account. Its name and database cannot change later.
application:
  username: app
  database: app
  # Turn on the replay of this user's transactions after a failover. false leaves the user's setting as it is.
  replay: true

database:
  # mariadb or mysql. It cannot change later.
  flavor: mariadb
  # Empty: mariadb:10.11 or mysql:8.4.
  image: ""
  # Servers, including the primary. With 2, writes wait while either restarts, unless writeAlone is true.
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
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zeroagent, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []

keeper:
  # Empty: image.tag. With it an upgrade reaches the keepers first.
  imageTag: ""
  storage:
    size: 2Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zerokeeper, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []

proxy:
  replicas: 2
  # How long a stopping proxy still accepts connections, until the Service has dropped it on every node.
  stopDelaySeconds: 10
  service:
    type: ClusterIP
    annotations: {}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further flags of zeroproxy, such as log-level: debug. Quote numbers.
  settings: {}
  env: []
  volumes: []
  volumeMounts: []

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

# The pods that create the Secrets and configure the fleet.
jobs:
  # false leaves a new fleet without a host group, so that you can first restore a backup into it.
  apply: true
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
