basic: [a]
stop_service: yes
switch:
  need_vote: perhaps
  vote_approve_ratio: half
  safe_load: high
  frequency: [1]
  backend_ping_count: 2.5
host_groups:
  - g
  - name: 12
    write: 3306
    max_conn: many
  - name: h
    write: [10.0.0.1:3306, 5, [a]]
    enable_switch: 2
users: app
