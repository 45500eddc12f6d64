# Written by zeroctl group import from 10.0.1.1:3306, 2026-03-01 02:03 UTC.
# The defaults version, as zeroctl setup installs it. It has automatic failover, and failsafe, for which the agents need --listen.
# When a disk is short of space, it purges binary logs early, and a clone deletes its replica's data first.
edition: 4
basic:
  config_name: "prod"
  # The account with which proxies probe the databases: it needs no privilege.
  user: "zero_probe"
  password: "${file:/etc/zero/db.pw}"
host_groups:
  - name: "orders"
    switch:
      # With true, a clone replaces the data of a replica that cannot rejoin, as after zeroctl setup.
      auto_clone: false
    # With true, every ordinary account of the servers logs in through the proxies, as after zeroctl setup.
    server_accounts: false
    # The position is the index; index 0 is the primary now.
    active_write: 0
    write:
      - "10.0.1.1:3306" # 10.11.6-MariaDB
      - "10.0.1.2:3306" # 10.11.6-MariaDB\nevil: true
      # not reachable: - "10.0.1.3:3306"
# The users that clients log in with, for example:
# users:
#   - name: app
#     password: "${file:/etc/zero/app.pw}"
#     host_group: "orders"
