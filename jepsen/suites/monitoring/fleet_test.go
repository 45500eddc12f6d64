package monitoring

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const hooks = `hooks:
  - {name: good, on: [switch/after], program: [/bin/true], timeout: 30s}
  - {name: bad, on: [switch/after], program: [/bin/false]}
`

// rare maps the metrics that need a longer run or other flags than this test to the files that declare them.
var rare = map[string]string{
	"zero_keeper_site_lag_seconds":                       "../../../cluster/keeper/internal/health/metrics_sites.go",
	"zero_keeper_site_role_info":                         "../../../cluster/keeper/internal/health/metrics_sites.go",
	"zero_agent_failsafe_ended_seconds":                  "../../../cli/zeroagent/metrics.go",
	"zero_agent_tunnel_online":                           "../../../cli/zeroagent/tunnel.go",
	"zero_backup_binlog_lag_seconds":                     "../../../agent/backup/metrics.go",
	"zero_backup_full_failures_total":                    "../../../agent/backup/full/backups.go",
	"zero_backup_full_in_progress":                       "../../../agent/backup/full/backups.go",
	"zero_backup_full_interval_seconds":                  "../../../agent/backup/full/backups.go",
	"zero_backup_full_newest_timestamp_seconds":          "../../../agent/backup/full/backups.go",
	"zero_backup_keepers_failures_total":                 "../../../agent/backup/snapshots/schedule.go",
	"zero_backup_keepers_last_success_timestamp_seconds": "../../../agent/backup/snapshots/schedule.go",
	"zero_backup_keepers_overdue_seconds":                "../../../agent/backup/snapshots/schedule.go",
	"zero_clone_donating":                                "../../../agent/clone/metrics.go",
	"zero_clone_sent_bytes_total":                        "../../../agent/clone/metrics.go",
	"zero_cluster_state_comparisons_total":               "../../../cluster/metrics.go",
	"zero_daemon_certificate_expiry_seconds":             "../../../cli/internal/expiry/expiry.go",
	"zero_daemon_certificate_start_seconds":              "../../../cli/internal/expiry/expiry.go",
	"zero_keeper_finding":                                "../../../cluster/keeper/internal/health/metrics.go",
	"zero_keeper_group_archive_age_seconds":              "../../../cluster/keeper/internal/health/metrics.go",
	"zero_keeper_group_archive_gap":                      "../../../cluster/keeper/internal/health/check_drills.go",
	"zero_keeper_group_drill_failed":                     "../../../cluster/keeper/internal/health/check_drills.go",
	"zero_keeper_group_drill_overdue":                    "../../../cluster/keeper/internal/health/check_drills.go",
	"zero_keeper_group_restore_proven_timestamp_seconds": "../../../cluster/keeper/internal/health/check_drills.go",
	"zero_logs_failures_total":                           "../../../agent/logs/rotate.go",
	"zero_logs_rotations_total":                          "../../../agent/logs/rotate.go",
	"zero_proxy_pool_connections":                        "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_pool_idle":                               "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_pool_limit":                              "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_pool_pinned":                             "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_pool_requests_total":                     "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_pool_waiting":                            "../../../cli/zeroproxy/metrics_pools.go",
	"zero_proxy_position_questions_total":                "../../../cli/zeroproxy/metrics_reads.go",
	"zero_proxy_primary_reads_total":                     "../../../cli/zeroproxy/metrics_reads.go",
	"zero_proxy_read_server_up":                          "../../../cli/zeroproxy/metrics_reads.go",
	"zero_proxy_replica_reads_total":                     "../../../cli/zeroproxy/metrics_reads.go",
	"zero_remote_write_failures_total":                   "../../../cluster/keeper/monitor/remotewrite/metrics.go",
	"zero_remote_write_gaps_total":                       "../../../cluster/keeper/monitor/remotewrite/metrics.go",
	"zero_remote_write_lag_seconds":                      "../../../cluster/keeper/monitor/remotewrite/metrics.go",
	"zero_remote_write_values_total":                     "../../../cluster/keeper/monitor/remotewrite/metrics.go",
	"zero_rpc_calls_total":                               "../../../agent/rpc/gate.go",
	"zero_zabbix_host_available":                         "../../../cluster/keeper/monitor/exchange/metrics.go",
	"zero_zabbix_port_open":                              "../../../cluster/keeper/monitor/exchange/metrics.go",
	"zero_zabbix_proxy_buffered_values":                  "../../../proxy/monitor/metrics.go",
	"zero_zabbix_proxy_contact_timestamp_seconds":        "../../../proxy/monitor/metrics.go",
	"zero_zabbix_proxy_dropped_values_total":             "../../../proxy/monitor/metrics.go",
	"zero_zabbix_proxy_items":                            "../../../proxy/monitor/metrics.go",
	"zero_zabbix_proxy_last_seen_timestamp_seconds":      "../../../cluster/keeper/monitor/exchange/metrics.go",
	"zero_zabbix_proxy_sent_values_total":                "../../../proxy/monitor/metrics.go",
	"zero_zabbix_proxy_unsupported_items":                "../../../proxy/monitor/metrics.go",
	"zero_zabbix_requests_total":                         "../../../cluster/keeper/monitor/exchange/metrics.go",
}

// TestFleet uses the rules unchanged. An alert with a wait therefore only becomes pending; TestAlertCases covers the waits.
func TestFleet(t *testing.T) {
	t.Parallel()
	need(t, "prometheus")
	testkit.NeedMaria(t)
	ctx, f := t.Context(), fleet.ForTest(t, fleet.Options{})
	hooksFile := filepath.Join(f.Dir(), "hooks.yaml")
	must(t, os.WriteFile(hooksFile, []byte(hooks), 0o600))
	ports, err := f.FreePorts(1)
	must(t, err)
	s, err := stage.Set(ctx, f, stage.Config{
		Proxies: 1, Servers: 2, Replay: true,
		ProxyArgs:  []string{"--frame-listen", fmt.Sprint("127.0.0.1:", ports[0])},
		KeeperArgs: []string{"--hooks", hooksFile, "--disk-timeout", "1m"},
	})
	must(t, err)
	must(t, s.Zeroctl(ctx, nil, "service", "put", "web", "--host", s.Keepers[0].HTTP()))
	p := startPrometheus(t, s)
	primary := func(i int) string {
		return fmt.Sprintf(`zero_keeper_group_primary_info{primary=%q}`, s.Servers[i].Addr())
	}

	t.Log("a healthy fleet raises no alert")
	p.await(`sum(up) == 6`, primary(0), `count(zero_keeper_group_generation) == 1`, `max(zero_keeper_switches_total) == 0`,
		`max(zero_keeper_group_failover_refused) == 0`, `zero_keeper_proxies{status="up"} == 1`, `count(zero_keeper_replica_lag_seconds) == 1`,
		`min(count_over_time(up[1h])) > 2 and absent(ALERTS)`)

	t.Log("a switch moves the metrics")
	_, err = f.Switch(ctx, stage.Group, 1, "test")
	must(t, err)
	const planned = `{kind="planned", outcome="done"}`
	p.await(primary(1), `count(zero_keeper_switches_total`+planned+` == 1) == 3`, `zero_keeper_switch_last_info`+planned,
		`zero_keeper_switch_last_duration_seconds > (zero_keeper_switch_last_blackout_seconds > 0)`,
		`zero_keeper_hook_runs_total{hook="good", outcome="ok"} == 1`, `zero_keeper_hook_runs_total{hook="bad", outcome="failed"} == 1`,
		`ALERTS{alertname="ZeroHookFailed", alertstate="firing", hook="bad"}`, `absent(ALERTS{hook="good"})`, `absent(ALERTS{alertname="ZeroFailedOver"})`)

	t.Log("a statement moves the histograms")
	db, err := s.Open(s.Proxies[0])
	must(t, err)
	eventually(t, func(ctx context.Context) error {
		_, err := db.ExecContext(ctx, "SELECT 1")
		return err
	})
	for _, statement := range []string{"CREATE TABLE marked (n INT PRIMARY KEY)", "INSERT INTO marked VALUES (1)"} {
		_, err := db.ExecContext(ctx, statement)
		must(t, err)
	}
	must(t, db.Close())
	p.await(`zero_proxy_query_seconds_count{kind="read"} > 0`, `zero_proxy_marker_commits_total{marked="yes"} > 0`)

	t.Log("the files agree with the programs")
	checkNames(t, p)
	checkRules(t, p)
	checkQueries(t, p)

	t.Log("the gauges follow the leadership, and the counters stay")
	eventually(t, func(ctx context.Context) error { return s.Zeroctl(ctx, nil, "leader", "transfer") })
	p.await(`count(zero_cluster_term > min_over_time(zero_cluster_term[1h])) == 3 and count(zero_keeper_group_generation) == 1`,
		`zero_keeper_group_generation and on (instance) zero_cluster_is_leader == 1`, `count(zero_keeper_switches_total`+planned+` == 1) == 3`)

	t.Log("status reports the failed hook until its switch is acknowledged")
	eventually(t, func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err != nil || result.Code == 0 { // an earlier try has lost only its answer
			return err
		}
		id := regexp.MustCompile(`zeroctl switch ack (\S+)`).FindStringSubmatch(result.Stdout)
		if id == nil {
			return fmt.Errorf("status names no switch: %s", result.Stdout)
		}
		return s.Zeroctl(ctx, nil, "switch", "ack", id[1], "--reason", "test")
	})

	t.Log("a dead primary raises its alerts")
	must(t, s.Healthy(ctx))
	must(t, s.Servers[1].Kill())
	p.await(`ALERTS{alertname="ZeroFailedOver", alertstate="firing", host_group="orders"}`, primary(0),
		fmt.Sprintf(`ALERTS{alertname="ZeroDatabaseDown", instance=%q}`, s.Agents[1].HTTP()), `ALERTS{alertname="ZeroFailoverRefused"}`,
		fmt.Sprintf(`ALERTS{alertname="ZeroCriticalFinding", kind="server-down", subject=%q}`, s.Servers[1].Addr()))

	t.Log("a leader without a majority drops its gauges")
	leader, err := f.Leader(ctx)
	must(t, err)
	for _, k := range s.Keepers {
		if k != leader {
			must(t, k.Kill())
		}
	}
	p.await(`ALERTS{alertname="ZeroNoLeader"}`, `count(zero_cluster_term) == 1 and absent({__name__=~"zero_keeper_.*", __name__!~".*_total"})`,
		`absent(ALERTS{alertname="ZeroFailoverRefused"})`)
	must(t, leader.Kill())
	p.await(`ALERTS{alertname="ZeroNoKeeper"}`)
}

// checkNames compares the exported metrics and their labels with the page, the rules and the dashboard.
func checkNames(t *testing.T, p server) {
	var series []map[string]string
	must(t, p.get(t.Context(), "series?match[]="+url.QueryEscape(`{__name__=~"zero_.*"}`), &series))
	page, exported := read(t, metricsFile), map[string]bool{}
	histogramPart := regexp.MustCompile(`_(bucket|sum|count)$`)
	for _, labels := range series {
		if exported[labels["__name__"]] {
			continue
		}
		name := histogramPart.ReplaceAllString(labels["__name__"], "")
		exported[name], exported[labels["__name__"]] = true, true
		cells := find("(?m)^\\|[^|]*`"+name+"`[^|]*\\|([^|]*)\\|", page)
		if len(cells) != 1 {
			t.Errorf("%s needs one row in %s", name, metricsFile)
			continue
		}
		for label := range labels {
			if !slices.Contains(append(find(`(\w+)`, cells[0]), "__name__", "job", "instance", "le"), label) {
				t.Errorf("%s lacks the label %s of %s", metricsFile, label, name)
			}
		}
	}
	for name, file := range rare {
		exported[name] = strings.Contains(read(t, file), `"`+name+`"`)
		if !strings.Contains(page, name) {
			t.Errorf("%s lacks %s", metricsFile, name)
		}
	}
	for _, file := range []string{pageFile, metricsFile, servicesFile, rulesFile, dashboardFile} {
		for _, name := range find(`\b(zero_\w+)`, read(t, file)) {
			if !exported[name] {
				t.Errorf("%s names %s, which no program exports", file, name)
			}
		}
	}
}

// checkRules checks that Prometheus evaluates every rule.
func checkRules(t *testing.T, p server) {
	want := strings.Count(read(t, rulesFile), "- alert:")
	eventually(t, func(ctx context.Context) error {
		var data struct {
			Groups []struct {
				Rules []struct {
					Name, Health, LastError string
				}
			}
		}
		if err := p.get(ctx, "rules", &data); err != nil {
			return err
		}
		loaded := 0
		for _, g := range data.Groups {
			for _, r := range g.Rules {
				loaded++
				if r.Health != "ok" {
					return fmt.Errorf("rule %s is %s: %s", r.Name, r.Health, r.LastError)
				}
			}
		}
		if loaded != want {
			return fmt.Errorf("%d of %d rules are loaded", loaded, want)
		}
		return nil
	})
}

// checkQueries requires a result from every query of the dashboard and the page.
func checkQueries(t *testing.T, p server) {
	queries, err := dashboardQueries(read(t, dashboardFile))
	must(t, err)
	variables := strings.NewReplacer("$keepers", "zerokeeper", "$proxies", "zeroproxy", "$agents", "zeroagent", "$host_group", stage.Group, "$__rate_interval", "1m")
	for _, query := range append(queries, find("(?s)```promql\n(.*?)```", read(t, pageFile)+read(t, metricsFile))...) {
		// Some panels hide their zeros, and are empty while the fleet is healthy.
		p.await(variables.Replace(query + " or " + strings.TrimSuffix(query, " > 0")))
	}
}
