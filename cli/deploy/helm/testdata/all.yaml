# Every option, with texts that YAML or Kubernetes would read as something else.
fullnameOverride: "no"
image: {repository: example.com/zero, tag: "1.10"}
imagePullSecrets: [{name: "010"}]
podSecurityContext: {runAsUser: 1000680000}
spread: required
application: {username: "007", database: "1e3"}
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
keeper:
  imageTag: "1.20"
  settings: {log-json: true}
  podLabels: {app.kubernetes.io/component: other}
proxy:
  settings: {tls-min-version: "1.0", slow-log: "/logs/$(POD_IP): #"}
  env: [{name: GOGC, value: "200"}]
  volumes: [{name: logs, emptyDir: {}}]
  volumeMounts: [{name: logs, mountPath: /logs}]
backup:
  s3: {url: "s3://bucket/zero", endpoint: "https://s3.example.com", region: eu, credentialsSecret: "null"}
  keySecret: key
  settings: {retention: 30d}
console: {enabled: true, url: "https://ops.example.com/zero/", loginsSecret: logins}
prometheus: {annotations: true, podMonitor: true, rules: true, labels: {release: "1"}}
