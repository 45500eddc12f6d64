# Cases for `promtool test rules`. Each check lists all alerts that fire at that time. Samples are one minute apart.
rule_files: [../../../../cli/deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: no target at all
    interval: 1m
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 0m, exp_samples: []}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="ZeroNoKeeper"}', value: 1}

  - name: all keepers of one installation are down
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'up{job="zerokeeper-eu", instance="k1"}', values: 1x4 0x9 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroNoKeeper"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: another installation's leader hides nothing
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_cluster_is_leader{job="zerokeeper", instance="k1"}', values: 1x4 0x9 1x9}
      - {series: 'zero_cluster_ready{job="zerokeeper", instance="k1"}', values: 1x4 0x9 1x9}
      - {series: 'zero_cluster_is_leader{job="zerokeeper-eu", instance="k1"}', values: 1x30}
      - {series: 'zero_cluster_ready{job="zerokeeper-eu", instance="k1"}', values: 1x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroNoLeader"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: the leader leaves the target list and still leads
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_cluster_is_leader{job="zerokeeper", instance="k1"}', values: 0x30}
      - {series: 'zero_cluster_ready{job="zerokeeper", instance="k1"}', values: 1x30}
      - {series: 'zero_cluster_voters{job="zerokeeper", instance="k1"}', values: 2x30}
      - {series: 'zero_cluster_is_leader{job="zerokeeper", instance="k2"}', values: 1x4 stale}
      - {series: 'zero_cluster_ready{job="zerokeeper", instance="k2"}', values: 1x4 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroLeaderNotScraped"}', value: 1}
          - {labels: '{alertname="ZeroKeeperMissing"}', value: 1}

  - name: a rolling restart of five keepers is quiet, steady elections are not
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_cluster_voters{job="zerokeeper", instance="k1"}', values: 5x60}
      - {series: 'zero_cluster_leader_changes_total{job="zerokeeper", instance="k1"}', values: 1x14 2 3 1 2 3 4 4x19 4+2x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 21m, exp_samples: []}
      - {expr: *firing, eval_time: 25m, exp_samples: []}
      - expr: *firing
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="ZeroLeaderUnstable"}', value: 1}

  - name: a full disk
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_cluster_disk_low{job="zerokeeper", instance="k1"}', values: 0x4 1x9 0x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroKeeperDiskLow"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: a server's volume fills
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", host_group="orders", kind="server-disk", severity="critical", subject="db1"}', values: 1x3 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ZeroServerDiskFull"}', value: 1}
      - {expr: *firing, eval_time: 10m, exp_samples: []}

  - name: an alert survives an election, and ends with its cause
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_group_frozen{job="zerokeeper", instance="k1", host_group="g", pod="a"}', values: 1x4 stale}
      - {series: 'zero_keeper_group_frozen{job="zerokeeper", instance="k2", host_group="g", pod="b"}', values: _x6 1x3 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="ZeroGroupFrozen"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="ZeroGroupFrozen"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="ZeroGroupFrozen"}', value: 1}
      - {expr: *firing, eval_time: 12m, exp_samples: []}

  - name: a deposed leader's last sample raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_agent_up{job="zerokeeper", instance="k1", host_group="g", datasource="d"}', values: 1 0 stale}
      - {series: 'zero_keeper_group_writes_blocked{job="zerokeeper", instance="k1", host_group="g", reason="gone"}', values: 0 1 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 4m, exp_samples: []}

  - name: writes stay blocked while the reason changes
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_group_writes_blocked{job="zerokeeper", instance="k1", host_group="g", reason="unreachable"}', values: 0 1 0 0 0}
      - {series: 'zero_keeper_group_writes_blocked{job="zerokeeper", instance="k1", host_group="g", reason="gone"}', values: 0 0 1 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="ZeroWritesBlocked"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: a replica is gone
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_group_degraded{job="zerokeeper", instance="k1", host_group="g"}', values: 0x4 1x9 0x9}
      - {series: 'zero_keeper_group_failover_refused{job="zerokeeper", instance="k1", host_group="g", reason="obstacle"}', values: 0x4 1x9 0x9}
      - {series: 'zero_keeper_agent_up{job="zerokeeper", instance="k1", host_group="g", datasource="d"}', values: 1x4 0x9 1x9}
      - {series: 'zero_keeper_group_maintenance{job="zerokeeper", instance="k1", host_group="g"}', values: 0x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroGroupDegraded"}', value: 1}
          - {labels: '{alertname="ZeroFailoverRefused"}', value: 1}
          - {labels: '{alertname="ZeroAgentSilent"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: maintenance is quiet until it is forgotten; manual failover is no fault
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x800}
      - {series: 'zero_keeper_group_failover_refused{job="zerokeeper", instance="k1", host_group="manual", reason="disabled"}', values: 1x800}
      - {series: 'zero_keeper_group_maintenance{job="zerokeeper", instance="k1", host_group="g"}', values: 1x800}
      - {series: 'zero_keeper_group_failover_refused{job="zerokeeper", instance="k1", host_group="g", reason="maintenance"}', values: 1x800}
      - {series: 'zero_keeper_group_failover_refused{job="zerokeeper", instance="k1", host_group="g", reason="obstacle"}', values: 0x4 1x9 0x9}
      - {series: 'zero_keeper_agent_up{job="zerokeeper", instance="k1", host_group="g", datasource="d"}', values: 1x4 0x9 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 730m
        exp_samples:
          - {labels: '{alertname="ZeroHoldForgotten"}', value: 1}

  - name: a switch hangs, is rolled back, and then succeeds
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_switch_open_seconds{job="zerokeeper", instance="k1", host_group="g"}', values: 0+60x4 0x20}
      - {series: 'zero_keeper_switch_last_info{job="zerokeeper", instance="k1", host_group="g", kind="planned", outcome="rolled-back"}', values: _x5 1x4 stale}
      - {series: 'zero_keeper_switch_end_timestamp_seconds{job="zerokeeper", instance="k1", host_group="g", kind="planned", outcome="rolled-back"}', values: _x5 300x20}
      - {series: 'zero_keeper_switch_end_timestamp_seconds{job="zerokeeper", instance="k1", host_group="g", kind="planned", outcome="done"}', values: _x10 600x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ZeroSwitchStuck"}', value: 1}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ZeroSwitchRolledBack"}', value: 1}
      - {expr: *firing, eval_time: 13m, exp_samples: []}

  - name: a failover and a failed hook age out
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_switch_end_timestamp_seconds{job="zerokeeper", instance="k1", host_group="g", kind="failover", outcome="done"}', values: _x20 1200x30}
      - {series: 'zero_keeper_hook_failure_timestamp_seconds{job="zerokeeper", instance="k1", hook="h"}', values: _x16 0x3 1200x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m, exp_samples: []}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ZeroFailedOver"}', value: 1}
          - {labels: '{alertname="ZeroHookFailed"}', value: 1}
      - {expr: *firing, eval_time: 38m, exp_samples: []}

  - name: proxies fail
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_proxies{job="zerokeeper", instance="k1", config_name="c", status="lost"}', values: 0x4 1x9 0x9}
      - {series: 'zero_keeper_proxies{job="zerokeeper", instance="k1", config_name="c", status="unreg"}', values: 1x30}
      - {series: 'zero_keeper_proxies_outdated{job="zerokeeper", instance="k1", config_name="c"}', values: 0x4 1x9 0x9}
      - {series: 'up{job="zeroproxy", instance="p2"}', values: 1x4 0x9 1x9}
      - {series: 'zero_proxy_keeper_silence_seconds{job="zeroproxy", instance="p1"}', values: 0x4 60+60x9 0x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroProxyLost"}', value: 1}
          - {labels: '{alertname="ZeroProxyOutdated"}', value: 1}
          - {labels: '{alertname="ZeroTargetDown"}', value: 1}
          - {labels: '{alertname="ZeroProxyCutOff"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: a pool refuses clients for a while
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x30}
      - {series: 'zero_proxy_pool_requests_total{job="zeroproxy", instance="p1", host_group="g", server="s", result="reused"}', values: 0+9x30}
      - {series: 'zero_proxy_pool_requests_total{job="zeroproxy", instance="p1", host_group="g", server="s", result="refused"}', values: 0x4 1+1x4 5x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="ZeroPoolFull"}', value: 1}]}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: a certificate expires and is replaced
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_proxy_certificate_expiry_seconds{job="zeroproxy", instance="p1"}', values: 600x14 7776000x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ZeroCertificateExpiring"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="ZeroCertificateExpiring"}', value: 1}
          - {labels: '{alertname="ZeroCertificateExpired"}', value: 1}
      - {expr: *firing, eval_time: 15m, exp_samples: []}

  - name: the certificates of a keeper, a proxy and an agent are outside their periods
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_daemon_certificate_expiry_seconds{job="zerokeeper", instance="k1", setting="zabbix-tls-ca-file"}', values: 0x9 7776000x9}
      - {series: 'zero_daemon_certificate_expiry_seconds{job="zeroproxy", instance="p1", setting="tls-cert"}', values: 0x9 7776000x9}
      - {series: 'zero_proxy_certificate_expiry_seconds{job="zeroproxy", instance="p1"}', values: 0x9 7776000x9}
      - {series: 'zero_daemon_certificate_start_seconds{job="zeroagent", instance="a1", setting="grpc-tls-cert"}', values: 600x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ZeroCertificateExpiring"}', value: 2}
          - {labels: '{alertname="ZeroCertificateExpired"}', value: 2}
          - {labels: '{alertname="ZeroCertificateNotYetValid"}', value: 1}
      - {expr: *firing, eval_time: 11m, exp_samples: []}

  - name: a server dies
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_agent_database_up{job="zeroagent", instance="a1"}', values: 1x4 0x9 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroDatabaseDown"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: agents report trouble
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_agent_database_up{job="zeroagent", instance="a1"}', values: 1x30}
      - {series: 'zero_agent_alarm{job="zeroagent", instance="a1"}', values: 0x4 1x9 0x9}
      - {series: 'zero_agent_failsafe{job="zeroagent", instance="a1"}', values: 0x4 1x9 0x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="ZeroAgentAlarm"}', value: 1}
          - {labels: '{alertname="ZeroFailsafeActive"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: services and tunnels fail, and strangers raise no alert
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_node_keeper_silence_seconds{job="zeroproxy", instance="n1"}', values: 0x9 60x9 0x20}
      - {series: 'zero_ingress_refused_total{job="zeroproxy", instance="n1", reason="full"}', values: 0x9 10+10x9 100x20}
      - {series: 'zero_ingress_refused_total{job="zeroproxy", instance="n1", reason="malformed"}', values: 0+99x40}
      - {series: 'zero_traffic_refused_total{job="zeroproxy", instance="n1", service="web", reason="unreachable"}', values: 0x9 10+10x9 100x20}
      - {series: 'zero_traffic_refused_total{job="zeroproxy", instance="n1", service="web", reason="token"}', values: 0+99x40}
      - {series: 'zero_node_streams_total{job="zeroproxy", instance="n1", result="ok"}', values: 0+50x40}
      - {series: 'zero_node_streams_total{job="zeroproxy", instance="n1", result="failed"}', values: 0+1x40}
      - {series: 'zero_node_streams_total{job="zeroproxy", instance="n1", result="offline"}', values: 0x9 10+10x9 100x20}
      - {series: 'zero_node_streams_total{job="zeroproxy", instance="n1", result="unknown_host"}', values: 0+999x40}
      - {series: 'zero_agent_tunnel_online{job="zeroagent", instance="a1"}', values: 1x9 0x9 1x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="ZeroNodeCutOff"}', value: 1}
          - {labels: '{alertname="ZeroFramePortFull"}', value: 1}
          - {labels: '{alertname="ZeroServiceFailing"}', value: 1}
          - {labels: '{alertname="ZeroTunnelsFailing"}', value: 1}
          - {labels: '{alertname="ZeroAgentTunnelOffline"}', value: 1}
      - {expr: *firing, eval_time: 25m, exp_samples: []}

  - name: a server waits for a rebuild, and backups fall behind
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_keeper_group_rebuilds_needed{job="zerokeeper", instance="k1", host_group="g"}', values: 0x9 1x29 0x20}
      - {series: 'zero_keeper_group_backup_failed{job="zerokeeper", instance="k1", host_group="g"}', values: 0x9 1x29 0x20}
      - {series: 'zero_keeper_group_archive_gap{job="zerokeeper", instance="k1", host_group="g"}', values: 0x19 1x19 0x20}
      - {series: 'zero_keeper_group_drill_failed{job="zerokeeper", instance="k1", host_group="g"}', values: 0x19 1x19 0x20}
      - {series: 'zero_keeper_group_drill_overdue{job="zerokeeper", instance="k1", host_group="g"}', values: 0x19 1x19 0x20}
      - {series: 'zero_keeper_group_data_differs{job="zerokeeper", instance="k1", host_group="g"}', values: 0x19 1x19 0x20}
      - {series: 'zero_backup_full_newest_timestamp_seconds{job="zeroagent", instance="a1"}', values: 0x39 2400x20}
      - {series: 'zero_backup_full_interval_seconds{job="zeroagent", instance="a1"}', values: 600x60}
      - {series: 'zero_backup_binlog_lag_seconds{job="zeroagent", instance="a1"}', values: 1x19 90x19 1x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - expr: *firing
        eval_time: 39m
        exp_samples:
          - {labels: '{alertname="ZeroRebuildNeeded"}', value: 1}
          - {labels: '{alertname="ZeroBackupFailed"}', value: 1}
          - {labels: '{alertname="ZeroBackupOverdue"}', value: 1}
          - {labels: '{alertname="ZeroBinlogBackupBehind"}', value: 1}
          - {labels: '{alertname="ZeroArchiveGap"}', value: 1}
          - {labels: '{alertname="ZeroDrillFailed"}', value: 1}
          - {labels: '{alertname="ZeroDrillOverdue"}', value: 1}
          - {labels: '{alertname="ZeroDataDiffers"}', value: 1}
      - {expr: *firing, eval_time: 45m, exp_samples: []}

  - name: monitoring values get stuck, and an unused history raises no alert
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x60}
      - {series: 'zero_history_values{job="zerokeeper", instance="k2"}', values: 0x19 9x40}
      - {series: 'zero_history_accepting{job="zerokeeper", instance="k1"}', values: 0x39 1x20}
      - {series: 'zero_history_caught_up{job="zerokeeper", instance="k1"}', values: 0x39 1x20}
      - {series: 'zero_history_damaged_total{job="zerokeeper", instance="k1"}', values: _x20 1x40}
      - {series: 'zero_zabbix_proxy_last_seen_timestamp_seconds{job="zerokeeper", instance="k1", proxy="dc1"}', values: 0+60x19 1140x40}
      - {series: 'zero_zabbix_proxy_last_seen_timestamp_seconds{job="zerokeeper", instance="k2", proxy="dc1"}', values: 0x39 2400+60x20}
      - {series: 'zero_zabbix_proxy_contact_timestamp_seconds{job="zeroproxy", instance="p1"}', values: 0+60x19 1140x19 2400+60x20}
      - {series: 'zero_remote_write_lag_seconds{job="zerokeeper", instance="k1"}', values: 1x19 60+60x19 0x20}
      - {series: 'zero_remote_write_values_total{job="zerokeeper", instance="k1", result="refused"}', values: 0 9x18 10+1x19 30x20}
      - {series: 'zero_remote_write_values_total{job="zerokeeper", instance="k1", result="skipped"}', values: 0+99x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m, exp_samples: []}
      - expr: *firing
        eval_time: 39m
        exp_samples:
          - {labels: '{alertname="ZeroHistoryRefusing"}', value: 1}
          - {labels: '{alertname="ZeroHistoryBehind"}', value: 1}
          - {labels: '{alertname="ZeroHistoryDamaged"}', value: 1}
          - {labels: '{alertname="ZeroZabbixProxySilent"}', value: 1}
          - {labels: '{alertname="ZeroZabbixServerSilent"}', value: 1}
          - {labels: '{alertname="ZeroRemoteWriteBehind"}', value: 1}
          - {labels: '{alertname="ZeroRemoteWriteDropping"}', value: 1}
      - {expr: *firing, eval_time: 55m, exp_samples: []}

  - name: a lasting finding fires; notes, holds and groups in maintenance do not
    interval: 1m
    input_series:
      - {series: 'up{job="zerokeeper", instance="k1"}', values: 1x30}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", host_group="g", kind="replica-lag", severity="warning", subject="d"}', values: _x4 1x9 stale}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", host_group="g", kind="stranger", severity="critical", subject="g"}', values: _x4 1x9 stale}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", host_group="g", kind="backup-missing", severity="note", subject="g"}', values: 1x30}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", kind="brake", severity="warning", subject="cluster"}', values: 1x30}
      - {series: 'zero_keeper_finding{job="zerokeeper", instance="k1", host_group="m", kind="server-down", severity="critical", subject="e"}', values: 1x30}
      - {series: 'zero_keeper_group_maintenance{job="zerokeeper", instance="k1", host_group="m"}', values: 1x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 7m, exp_samples: []}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="ZeroFinding"}', value: 1}, {labels: '{alertname="ZeroCriticalFinding"}', value: 1}]}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
