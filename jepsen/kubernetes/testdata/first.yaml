application: {existingSecret: own}
networkPolicy: {enabled: true}
proxy:
  replicas: 1
database:
  replicas: 1
  serverSettings: {character_set_server: utf8mb4, collation_server: utf8mb4_bin}
  initConfigMap: rows
  initScripts:
    1.sql: CREATE TABLE first (id SERIAL PRIMARY KEY, v TEXT);
  sidecars: [{name: idle, image: "pause:lab"}]
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: NotIn, values: [node1]}]}]
