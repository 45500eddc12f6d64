# Alert rules for zero; Prometheus 2.42 or newer. The pages that the descriptions name are in /usr/share/doc/zero.
# The names of the scrape jobs must start with zerokeeper, zeroproxy and zeroagent.
groups:
  - name: zero-keepers
    rules:
      - alert: ZeroNoKeeper
        expr: max by (job) (up{job=~"zerokeeper.*"}) == 0 or absent(up{job=~"zerokeeper.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus reaches no keeper."
          description: "Start the keepers, or check their --http and the job name."
      # A ready follower hears a leader, even when Prometheus cannot reach that leader.
      - alert: ZeroNoLeader
        expr: max by (job) (zero_cluster_is_leader) == 0 unless max by (job) (zero_cluster_ready) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The keepers have no leader. Only host groups with failsafe take writes."
          description: "Bring back a majority of the keepers. If it is permanently lost, see runbook.md#recovery-of-the-keepers."
      - alert: ZeroLeaderNotScraped
        expr: max by (job) (zero_cluster_is_leader) == 0 and max by (job) (zero_cluster_ready) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus does not reach the leader, so the alerts on host groups cannot fire."
          description: "Scrape every keeper directly. zeroctl member list shows the leader."
      # The voters come from Raft, so a keeper that left the target list still counts.
      - alert: ZeroKeeperMissing
        expr: sum by (job) (zero_cluster_ready) < max by (job) (zero_cluster_voters)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fewer keepers are ready than have a vote."
          description: "Find the keeper with zeroctl member list, and read its log."
      # A rolling restart may move the leadership once per voter.
      - alert: ZeroLeaderUnstable
        expr: max by (job) (increase(zero_cluster_leader_changes_total[15m])) > 2 * max by (job) (zero_cluster_voters)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The keepers change their leader often."
          description: "Check the keepers' disk latency, CPU and network."
      - alert: ZeroKeeperDiskLow
        expr: zero_cluster_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The volume of keeper {{ $labels.instance }} is nearly full."
          description: "Free space on that volume, or enlarge it."

  # Only the leader exports these gauges. The rules drop its instance label, so an alert keeps its
  # identity under the next leader. keep_firing_for covers the election.
  - name: zero-host-groups
    rules:
      - alert: ZeroWritesBlocked
        expr: max by (job, host_group) (zero_keeper_group_writes_blocked) == 1
        for: 1m
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The primary of {{ $labels.host_group }} takes no writes."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroGroupFrozen
        expr: max by (job, host_group) (zero_keeper_group_frozen) == 1
        for: 1m
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Host group {{ $labels.host_group }} is frozen and takes no writes."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroGroupDegraded
        expr: max by (job, host_group) (zero_keeper_group_degraded) == 1
        for: 1m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Host group {{ $labels.host_group }} is degraded. A failover may lose writes."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroFailoverRefused
        expr: |
          max by (job, host_group) (zero_keeper_group_failover_refused{reason=~"obstacle|unacknowledged"}) == 1
          unless max by (job, host_group) (zero_keeper_group_maintenance) == 1
        for: 5m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An automatic failover of {{ $labels.host_group }} would be refused."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroHoldForgotten
        expr: max by (job, host_group) (zero_keeper_group_failover_refused{reason=~"brake|maintenance"}) == 1
        for: 12h
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Automatic failover of {{ $labels.host_group }} has been paused for 12 hours."
          description: "If the work is done, resume failover with the command that zeroctl status prints."
      - alert: ZeroSwitchStuck
        expr: max by (job, host_group) (zero_keeper_switch_open_seconds) > 120
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A switch of {{ $labels.host_group }} has been open for over two minutes."
          description: "Read zeroctl switch show, and follow the remedy in zeroctl status."
      - alert: ZeroFailedOver
        expr: time() - max by (job, host_group) (zero_keeper_switch_end_timestamp_seconds{kind="failover", outcome="done"}) < 900
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Host group {{ $labels.host_group }} failed over."
          description: "Read zeroctl switch show, and ha/failover.md#after-a-failover."
      - alert: ZeroSwitchRolledBack
        expr: |
          max by (job, host_group) (zero_keeper_switch_last_info{outcome="rolled-back"})
          and time() - max by (job, host_group) (zero_keeper_switch_end_timestamp_seconds{outcome="rolled-back"}) < 900
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last switch of {{ $labels.host_group }} was rolled back."
          description: "Read zeroctl switch show."
      - alert: ZeroHookFailed
        expr: time() - max by (job, hook) (zero_keeper_hook_failure_timestamp_seconds) < 900
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Hook {{ $labels.hook }} failed."
          description: "Read zeroctl switch show, and do the hook's work manually."
      - alert: ZeroAgentSilent
        expr: |
          max by (job, host_group, datasource) (zero_keeper_agent_up) == 0
          unless on (job, host_group) zero_keeper_group_maintenance == 1
        for: 2m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The leader does not hear the agent of {{ $labels.datasource }}."
          description: "Check the host, the agent's log, and its route to the keepers."
      - alert: ZeroProxyLost
        expr: max by (job, config_name) (zero_keeper_proxies{status="lost"}) > 0
        for: 2m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A proxy of {{ $labels.config_name }} is lost."
          description: "Find the proxy with zeroctl proxy list, and read its log."
      - alert: ZeroProxyOutdated
        expr: max by (job, config_name) (zero_keeper_proxies_outdated) > 0
        for: 5m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A proxy of {{ $labels.config_name }} does not use the live configuration."
          description: "Find the proxy with zeroctl proxy list, and read its log."
      - alert: ZeroServerDiskFull
        expr: max by (job, host_group, subject) (zero_keeper_finding{kind="server-disk", severity="critical"})
        for: 1m
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A volume of {{ $labels.subject }} is nearly full, or takes no writes."
          description: "Free space on that volume, or enlarge it. zeroctl status --all shows what fills it."
      # These two cover every finding of zeroctl status but the holds, which have ZeroHoldForgotten.
      - alert: ZeroCriticalFinding
        expr: |
          max by (job, host_group, kind, subject) (zero_keeper_finding{severity="critical"})
          unless on (job, host_group) zero_keeper_group_maintenance == 1
        for: 5m
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "zeroctl status reports {{ $labels.kind }} for {{ $labels.subject }}."
          description: "Run zeroctl status, or look up {{ $labels.kind }} in runbook.md."
      - alert: ZeroFinding
        expr: |
          max by (job, host_group, kind, subject) (zero_keeper_finding{severity="warning", kind!~"brake|maintenance"})
          unless on (job, host_group) zero_keeper_group_maintenance == 1
        for: 5m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "zeroctl status reports {{ $labels.kind }} for {{ $labels.subject }}."
          description: "Run zeroctl status, or look up {{ $labels.kind }} in runbook.md."

  - name: zero-proxies-and-agents
    rules:
      - alert: ZeroTargetDown
        expr: up{job=~"zero(proxy|agent).*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus does not reach {{ $labels.instance }}."
          description: "Check the daemon and its --http."
      - alert: ZeroProxyCutOff
        expr: zero_proxy_keeper_silence_seconds > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No keeper answers proxy {{ $labels.instance }}."
          description: "Fix its route to the keepers, or take the proxy out of the load balancer."
      - alert: ZeroPoolFull
        expr: sum by (job, instance, host_group) (rate(zero_proxy_pool_requests_total{result="refused"}[3m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The pool of {{ $labels.host_group }} at proxy {{ $labels.instance }} refuses clients."
          description: "Look for long statements in zeroctl proxy sessions and for pins in zeroctl proxy pools, or raise max_conn."
      - alert: ZeroCertificateExpiring
        # Only the proxy's own metric covers its self-signed certificate.
        expr: >-
          (zero_daemon_certificate_expiry_seconds or
          zero_proxy_certificate_expiry_seconds unless on (instance) zero_daemon_certificate_expiry_seconds{setting="tls-cert"})
          - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.file }} of {{ $labels.instance }} has under 14 days left."
          description: "Replace the file in the label file. Without that label, restart the proxy, which renews its own certificate."
      - alert: ZeroCertificateExpired
        expr: >-
          (zero_daemon_certificate_expiry_seconds or
          zero_proxy_certificate_expiry_seconds unless on (instance) zero_daemon_certificate_expiry_seconds{setting="tls-cert"})
          < time()
        labels: {severity: critical}
        annotations:
          summary: "Certificate {{ $labels.file }} of {{ $labels.instance }} has expired."
          description: "Replace the file in the label file. Without that label, restart the proxy, which renews its own certificate."
      - alert: ZeroCertificateNotYetValid
        expr: zero_daemon_certificate_start_seconds > time()
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Certificate {{ $labels.file }} of {{ $labels.instance }} is not valid yet."
          description: "Check the clocks, or replace the file."
      - alert: ZeroDatabaseDown
        expr: zero_agent_database_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The database server does not answer agent {{ $labels.instance }}."
          description: "Run zeroctl status, and read the server's error log."
      - alert: ZeroAgentAlarm
        expr: zero_agent_alarm == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} reports an alarm."
          description: "Run zeroctl status, and read the agent's log."
      - alert: ZeroFailsafeActive
        expr: zero_agent_failsafe == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The primary at agent {{ $labels.instance }} takes writes without keepers."
          description: "Bring the keepers back. Restart no agent of the group until then."

  - name: zero-services-and-tunnels
    rules:
      - alert: ZeroNodeCutOff
        expr: zero_node_keeper_silence_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No leader answers node {{ $labels.instance }}."
          description: "It refuses logins and misses revocations. Fix its route to the keepers, or stop the node."
      - alert: ZeroFramePortFull
        expr: sum by (job, instance) (rate(zero_ingress_refused_total{reason=~"full|evicted"}[3m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The relay port of proxy {{ $labels.instance }} is at a limit."
          description: "Raise the open-file limit, add a proxy, or block the flood."
      - alert: ZeroServiceFailing
        expr: sum by (job, service, reason) (rate(zero_traffic_refused_total{reason=~"limit|forbidden|unreachable"}[3m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.service }} refuses valid clients: {{ $labels.reason }}."
          description: "Look up the reason in extras/services.md#why-a-connection-is-closed."
      - alert: ZeroTunnelsFailing
        expr: >-
          sum by (job, instance) (rate(zero_node_streams_total{result=~"failed|offline|unreachable"}[3m]))
          > 0.1 * sum by (job, instance) (rate(zero_node_streams_total{result!="unknown_host"}[3m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Over a tenth of the streams at node {{ $labels.instance }} fail."
          description: "Find the port forward as extras/tunnels.md#a-connection-fails says."
      - alert: ZeroAgentTunnelOffline
        expr: zero_agent_tunnel_online == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The tunnel client of agent {{ $labels.instance }} is offline."
          description: "Read the agent's log."

  - name: zero-rebuilds-and-backups
    rules:
      - alert: ZeroRebuildNeeded
        expr: max by (job, host_group) (zero_keeper_group_rebuilds_needed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A server of host group {{ $labels.host_group }} needs a rebuild."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroBackupFailed
        expr: max by (job, host_group) (zero_keeper_group_backup_failed) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last full backup of host group {{ $labels.host_group }} did not succeed."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroBackupOverdue
        expr: time() - zero_backup_full_newest_timestamp_seconds > 2 * (zero_backup_full_interval_seconds > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} finds no recent full backup."
          description: "Read zeroctl backup status, and the agent's log."
      - alert: ZeroBinlogBackupBehind
        expr: zero_backup_binlog_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The binary log backup of agent {{ $labels.instance }} is behind."
          description: "Check the repository."
      - alert: ZeroArchiveGap
        expr: max by (job, host_group) (zero_keeper_group_archive_gap) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Host group {{ $labels.host_group }} cannot be restored to the present until a full backup ends."
          description: "Read zeroctl backup status."
      - alert: ZeroDrillFailed
        expr: max by (job, host_group) (zero_keeper_group_drill_failed) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backups of host group {{ $labels.host_group }} failed their last restore test."
          description: "Run zeroctl status, which quotes the error."
      - alert: ZeroDrillOverdue
        expr: max by (job, host_group) (zero_keeper_group_drill_overdue) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No restore test proves the backups of host group {{ $labels.host_group }}."
          description: "Run zeroctl status, and follow its remedy."
      - alert: ZeroDataDiffers
        expr: max by (job, host_group) (zero_keeper_group_data_differs) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The servers of host group {{ $labels.host_group }} differ in rows or definitions."
          description: "zeroctl group verify {{ $labels.host_group }} --last shows where."

  - name: zero-zabbix-and-history
    rules:
      - alert: ZeroHistoryRefusing
        expr: zero_history_accepting == 0 and on (job) zero_history_values > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Keeper {{ $labels.instance }} takes no monitoring values."
          description: "Read zeroctl monitor status."
      - alert: ZeroHistoryBehind
        expr: zero_history_caught_up == 0 and on (job) zero_history_values > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history of keeper {{ $labels.instance }} does not catch up."
          description: "Check its disk and network. Replace no other keeper meanwhile."
      # A keeper can find the damage before its first scrape, where increase() would see nothing.
      - alert: ZeroHistoryDamaged
        expr: zero_history_damaged_total > 0 unless zero_history_damaged_total == zero_history_damaged_total offset 30m
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Keeper {{ $labels.instance }} replaced a damaged history file."
          description: "Check its disk, which also holds the Raft log."
      - alert: ZeroZabbixProxySilent
        expr: time() - max by (job, proxy) (zero_zabbix_proxy_last_seen_timestamp_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No keeper hears from the Zabbix proxy {{ $labels.proxy }}."
          description: "Read zeroctl monitor proxy list."
      - alert: ZeroZabbixServerSilent
        expr: time() - zero_zabbix_proxy_contact_timestamp_seconds > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The Zabbix server takes no reports from proxy {{ $labels.instance }}."
          description: "Check the Zabbix server, and read the proxy's log."
      - alert: ZeroRemoteWriteBehind
        expr: max by (job) (zero_remote_write_lag_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Remote write is over two minutes behind."
          description: "Check the receiver."
      - alert: ZeroRemoteWriteDropping
        expr: >-
          sum by (job) (rate(zero_remote_write_values_total{result=~"refused|future"}[5m])) > 0
          or sum by (job) (rate(zero_remote_write_gaps_total[30m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Some values do not reach the receiver of remote write."
          description: "Values are refused, dated in the future, or expire unsent. Check the senders' clocks."
