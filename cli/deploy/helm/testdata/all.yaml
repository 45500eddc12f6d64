# Every option, with texts that YAML or Kubernetes would read as something else.
fullnameOverride: "no"
image: {repository: example.com/zero, tag: "1.10"}
imagePullSecrets: [{name: "010"}]
podSecurityContext: {runAsUser: 1000680000}
spread: required
application: {username: "007", database: "1e3", existingSecret: "0", passwordKey: "1"}
database:
  flavor: mysql
  replicas: 5
  config: |
    init_connect = 'SET @a = "{{ b }}: #"'
  storage: {className: "123"}
  serviceAccountName: "true"
  settings: {clone-rate: 1GiB, rotate-logs-keep: "3"}
  nodeSelector: {database: "true"}
  tolerations: [{operator: Exists}]
  affinity:
    podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]}
keeper:
  imageTag: "1.20"
  settings: {log-json: true}
  podLabels: {app.kubernetes.io/component: other}
proxy:
  service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}
  settings: {tls-min-version: "1.0", slow-log: "/logs/$(POD_IP): #"}
  env: [{name: GOGC, value: "200"}]
  volumes: [{name: logs, emptyDir: {}}]
  volumeMounts: [{name: logs, mountPath: /logs}]
backup:
  s3: {url: "s3://bucket/zero", endpoint: "https://s3.example.com", region: eu, credentialsSecret: "null"}
  keySecret: key
  settings: {retention: 30d}
restore:
  s3: {url: "s3://bucket/source", endpoint: "https://s3.example.com", credentialsSecret: source}
  keySecret: source
  group: orders
  settings: {to-time: "2026-03-01T14:30:00Z"}
networkPolicy: {enabled: true, metrics: [{namespaceSelector: {}}]}
site: {service: {type: LoadBalancer, loadBalancerSourceRanges: [10.9.0.0/16]}}
console: {enabled: true, url: "https://ops.example.com/zero/", loginsSecret: logins}
prometheus: {annotations: true, podMonitor: true, rules: true, labels: {release: "1"}}
