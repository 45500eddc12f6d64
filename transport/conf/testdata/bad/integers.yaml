basic: {config_name: c, user: u, password: "${env:P}"}
host_groups:
  - name: g
    write: 10.0.0.1:3306,10.0.0.2:3306
users:
  - {name: app, password: "${env:A}", host_group: g}
switch:
  vote_approve_ratio: 50%
  safe_binlog_delay: 16 Mbit
  max_held: 1,000
  backend_ping_count: 99999999999999999999
  frequency: 1M
  drain_timeout: 5 s 5
  fence_timeout: 1.5
  safe_load: .inf
