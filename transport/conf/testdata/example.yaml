# The configuration of one cluster: every key that zero knows, with what it
# means. Keys that show "default" may be left out; those marked (no effect)
# need another key, which the mark names. Check a file with
# `zeroctl config validate FILE`, make it live with `zeroctl config push FILE`.
#
# A duration is an integer (seconds) or a text such as 250ms, 1m30s or 14d.
# A size is an integer (bytes) or a text such as 16MiB or 100MB.
# A password is a reference, resolved on each host that needs it:
#   ${file:/absolute/path}   the file's one line
#   ${env:NAME}              an environment variable of the daemon
# Indent with spaces. Anchors, aliases, tags and block text are not used.

# edition: 1                         # the defaults version: better defaults than those below; `zeroctl config edition` shows them

basic:
  config_name: shop                  # the cluster's name; required
  user: zero_probe                   # backend account of the host groups that name none:
  password: ${file:/etc/zero/probe.pw} # the proxies probe and warm up with it
  slow_log_time: 1                   # for zeroproxy --slow-log (default 1s)
  push_when_fail: false              # keep a push live even if a proxy refuses it (default false)
  # reads_without_lease: 10s         # how long a cut-off proxy serves reads (default: forever)
  # unpin_after_routines: true       # pool and split again after a harmless CALL (default false)
  # service_address: 10.0.0.100:6033 # the virtual IP, which keepalived moves to a ready proxy (default: none)

# When a proxy takes itself out of service.
stop_service:
  # enabled: true                    # without it the section has no effect (default false)
  offline_on_lost_keeper: false      # also close the MySQL port (default false)
  offline_swh_rejected_num: 3        # refused switches in a row after which a group counts as down (default 3)
  offline_down_host_num: 1           # groups that must be down (default 1)
  offline_recover: true              # return when all groups answer again (default true)

# Rules and times of switchover and failover. All are optional, and a host group
# can override any of them.
switch:
  need_vote: true                    # proxies vote, unless an operator asked (default true)
  vote_approve_ratio: 50             # more than this percentage, or all, must approve (default 50)
  need_load_check: true              # check the new primary's host load (default false)
  safe_load: 8                       # highest 1-minute load average; required by need_load_check
  need_binlog_check: true            # check the new primary's lag first (default true)
  safe_binlog_delay: 16777216        # bytes it may be behind (default 16777216, 16 MiB)
  binlog_wait_time: 5                # wait for it to catch up (default 5s)
  frequency: 10                      # cooldown after a switch ended (default 10s)
  backend_ping_interval: 250ms       # between a proxy's probes (default 250ms)
  backend_ping_count: 3              # failures in a row before a switch is requested (default 3)
  drain_timeout: 5s                  # running transactions may take this long (default 5s)
  fence_timeout: 2s                  # making the old primary read-only (default 2s)
  hold_timeout: 15s                  # a held write waits this long; above drain + fence + binlog wait
                                     # (default: their sum and 3s)
  max_held: 10000                    # held requests of one proxy and group (default 10000)
  max_held_bytes: 67108864           # and their size (default 67108864, 64 MiB)
  auto_failover: false                # automatic failover (default false)
  policy: lossless                    # or available: what a failover may lose (default lossless)
  failsafe: false                     # stay writable without keepers while all replicas promise to refuse promotion (default false)
  auto_clone: false                   # rebuild a replica that cannot rejoin (default false)
  clone_alone: false                  # a lossless primary without a replica can donate one (default false)
  write_alone: false                  # asynchronous fallback: the primary goes on when no replica acknowledges (default false)
  verify_every: 0                     # pause between two comparisons of the servers' rows (default 0: none)
  cross_zone_ack: false               # only replicas outside the primary's zone acknowledge (default false)
  hung_after: 10s                     # a primary that runs and answers nobody is killed and replaced; 0: never (default 10s)
  # Preferred failover candidates, and servers that only an operator may promote:
  # prefer: 10.0.1.12:3306
  # never: 10.0.1.13:3306,10.0.1.14:3306
  safe_lag: 10s                       # skip a replica with more lag if another is eligible (default 10s; 0: any)
  auto_ack_after: 1h                  # the next automatic failover waits for an acknowledgement, or this long (default 1h; 0: no wait)
  failovers_per_hour: 0               # up to this many, that wait ends once all servers are back and nothing was lost (default 0)

# Clients are greeted with the version and collation of the first group's primary.
host_groups:
  - name: orders
    # flavor: mysql                  # the kind of the servers (default mariadb)
    # The servers that can be the primary; the position is the index. Also
    # host names and [ipv6]:port, in quotes.
    write: 10.0.1.11:3306, 10.0.1.12:3306
    # The servers that serve reads, with @weight (default 1), if write lists them too (no effect without read_split).
    read: 10.0.1.12:3306@10, 10.0.1.13:3306@5
    active_write: 0                  # the primary of a NEW group (default 0); later it is ignored
    observers: []                    # read replicas: those of write that never acknowledge, and that no automatic failover promotes
    enable_switch: true              # proxies and the detector may switch (default true)
    # pool: true                     # reuse server connections between clients (default false)
    max_conn: 2048                   # connections of one proxy to one server (no effect without pool; default 1024)
    init_conn: 16                    # of them opened beforehand (no effect without pool; default 0)
    switch:                          # overrides for this group
      frequency: 30
      safe_load: 12.5

  - name: catalog
    write:                           # a YAML list works too
      - db-cat-1.example.net:3306
      - db-cat-2.example.net:3306
    read: ["[2001:db8::13]:3306@2"]  # (no effect without read_split)
    tls: true                        # connections to these servers are encrypted (default false)
    tls_ca: /etc/zero/db-ca.pem      # on the proxies' hosts; without it MariaDB 11.4 and later prove themselves by the password
    # tls_authority: MIIB...         # in place of both: the CA's certificate, as zeroctl group encrypt writes it
    client_address: false            # MariaDB sees the clients' own addresses (default false)
    # server_accounts: true          # the servers' own accounts log in without an entry (default false)
    user: catalog_probe              # an account of its own
    password: ${env:ZERO_CATALOG_PASSWORD}
    # backup:                     # zeroctl backup enable checks and writes this section
    #   enabled: true
    #   storage: s3://backups/zero
    #   s3_endpoint: https://s3.example.com
    #   s3_region: us-east-1
    #   s3_virtual_host: false
    #   s3_ca: /etc/zero/s3-ca.pem
    #   s3_access_key_id: zero-backup
    #   s3_secret_key: ${file:/etc/zero/s3-secret}
    #   s3_credentials: file      # in place of the two keys above
    #   s3_credentials_from: /etc/zero/s3-credentials
    #   recipients: age1...
    #   identity: ${file:/etc/zero/backup.key}
    #   every: 24h
    #   offset: 3h
    #   retention: 336h
    #   drill_every: 24h
    #   drill_offset: 5h
    #   purge_after: 168h

users:
  - name: shop_app
    password: ${file:/etc/zero/shop_app.pw}
    host_group: orders               # where its sessions go
    max_connections: 500             # per proxy (default 1000)
    backend_user: orders_rw          # the account on the backend (default: the same)
    backend_password: ${file:/etc/zero/orders_rw.pw}
  - name: reporting
    password: ${file:/etc/zero/reporting.pw}
    host_group: catalog
    require_tls: true                # logins only over encrypted connections (default false)
    read_split: false                # plain reads go to the read servers (default false)
    max_staleness: 0s                # how far behind such a read may be (default 0s: not at all)
    split_transactions: false        # read-only transactions read there too (default false)
    replay: false                    # run open transactions again after a failover (default false)
    read_binlog: false               # may read the binary log through the proxies (default false)
    # networks: 10.0.2.0/24, socket  # where its clients may connect from (default: anywhere)
    # second_password: ${file:/etc/zero/reporting.next} # accepted too, during a rotation
    # password_hashed: true          # the files hold hashes of mysql_native_password (default false)
    # names: [shop1, shop2]          # instead of name; the password files are then tables

# zeroctl notify add writes this list, and stores each address as a secret.
# notify:
#   - name: dba
#     kind: mail
#     address: ${secret:notify.dba}
