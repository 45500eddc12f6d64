package mariadb

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// broken names the rules that are not met.
func broken(list []core.Finding) (rules []string) {
	for _, f := range list {
		if !f.OK {
			rules = append(rules, f.Rule)
		}
	}
	slices.Sort(rules)
	return rules
}

func TestPreflight(t *testing.T) {
	t.Parallel()
	type options = core.PreflightOptions
	tests := []struct {
		name    string
		arrange func(t *testing.T, a, b *node)
		options func(o *options, a, b *node) // of the candidate, or with RoleMaster of the primary
		config  func(*core.Config)
		want    []string
	}{
		{"good candidate", nil, nil, nil, nil},
		{"good primary", nil, func(o *options, _, _ *node) { *o = options{Role: core.RoleMaster, Peers: o.Peers} }, nil, nil},
		{"candidate as primary", nil, func(o *options, a, b *node) { o.Role, o.Peers = core.RoleMaster, map[string]uint32{b.address(): 1} },
			nil, []string{core.RuleServerID}},
		{"primary as candidate", nil, func(o *options, a, _ *node) { o.Role, o.Source = core.RoleSlave, "primary" }, nil,
			[]string{core.RuleReadOnly, core.RuleSemiSync, core.RuleSource}},
		{"an administrator too many", nil, nil, func(c *core.Config) { c.AdminUsers = []string{"root"} }, []string{core.RuleWriters}},
		{"another source", nil, func(o *options, _, _ *node) { o.Source = "10.9.9.9:3306" }, nil, []string{core.RuleSource}},
		{"an upgrade", nil, func(o *options, _, _ *node) { o.SourceVersion = "10.6.4-MariaDB" }, nil, nil},
		{"another flavor", nil, func(o *options, _, _ *node) { o.SourceVersion = "8.4.2" }, nil, []string{core.RuleVersion}},
		{"another series", nil, func(o *options, _, _ *node) { o.SourceVersion = "99.1.4-MariaDB" }, nil, []string{core.RuleVersion}},
		{"server_id taken", nil, func(o *options, _, _ *node) { o.Peers = map[string]uint32{"c:1": 2} }, nil, []string{core.RuleServerID}},
		{"its own server_id is its own", nil, func(o *options, _, b *node) { o.Peers = map[string]uint32{b.address(): 2} }, nil, nil},
		{"stopped", func(t *testing.T, _, b *node) { b.exec(t, "STOP SLAVE SQL_THREAD") }, nil, nil, []string{core.RuleLag, core.RuleReplication}},
		{"delayed", func(t *testing.T, _, b *node) {
			b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=1; START SLAVE")
			b.awaitReplication(t)
		}, nil, nil, []string{core.RuleLag}},
		{"asynchronous", func(t *testing.T, _, b *node) {
			b.exec(t, "STOP SLAVE; SET GLOBAL rpl_semi_sync_slave_enabled=0; START SLAVE")
			b.awaitReplication(t)
		}, nil, nil, []string{core.RuleSemiSync}},
		{"writable candidate", func(t *testing.T, _, b *node) { b.exec(t, "SET GLOBAL read_only=0") }, nil, nil, []string{core.RuleReadOnly}},
		{"not strict", func(t *testing.T, _, b *node) {
			b.exec(t, "SET GLOBAL gtid_strict_mode=0")
			t.Cleanup(func() { b.exec(t, "SET GLOBAL gtid_strict_mode=1") })
		}, nil, nil, []string{core.RuleGTIDStrict}},
		{"errant", func(t *testing.T, _, b *node) { b.exec(t, "INSERT INTO app.t(v) VALUES (1)") },
			func(o *options, _, _ *node) { o.SourceState = "0-1-99" }, nil, []string{core.RuleErrant}},
		{"unknown state of the source", nil, func(o *options, _, _ *node) { o.SourceState = "?" }, nil, []string{core.RuleErrant}},
		{"replication without the TLS of the configuration", nil, nil, func(c *core.Config) { c.ReplicationTLS.Enabled = true }, []string{core.RuleReplicationTLS}},
		{"events", func(t *testing.T, a, _ *node) {
			a.exec(t, "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1; SET GLOBAL event_scheduler=ON")
		}, func(o *options, _, _ *node) { o.Role = core.RoleMaster }, nil, []string{core.RuleEvents}},
		{"events that are managed", func(t *testing.T, a, _ *node) {
			a.exec(t, "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1; SET GLOBAL event_scheduler=ON")
		}, func(o *options, _, _ *node) { o.Role = core.RoleMaster }, func(c *core.Config) { c.ManageEvents = true }, nil},
		{"prepared XA", func(t *testing.T, a, _ *node) {
			conn := a.login(t, "app")
			for _, q := range []string{"XA START 'x'", "INSERT INTO t(v) VALUES (1)", "XA END 'x'", "XA PREPARE 'x'"} {
				run(t, conn, q)
			}
			t.Cleanup(func() {
				if _, err := conn.ExecContext(context.WithoutCancel(t.Context()), "XA ROLLBACK 'x'"); err != nil {
					t.Error(err)
				}
				caughtUp(t, a, a.peer(2), a.peer(3)) // a replica would keep the transaction's locks
			})
		}, func(o *options, _, _ *node) { o.Role = core.RoleMaster }, nil, []string{core.RulePreparedXA}},
		{"long transaction", func(t *testing.T, a, _ *node) {
			conn := a.login(t, "app")
			run(t, conn, "BEGIN")
			run(t, conn, "INSERT INTO t(v) VALUES (1)")
			<-time.After(1100 * time.Millisecond) // trx_started has whole seconds
		}, func(o *options, _, _ *node) { o.Role, o.MaxTransaction = core.RoleMaster, time.Millisecond }, nil, []string{core.RuleLongTransactions}},
		{"semi-sync that gives up", func(t *testing.T, a, _ *node) { a.exec(t, "SET GLOBAL rpl_semi_sync_master_timeout=10000") },
			func(o *options, _, _ *node) { o.Role = core.RoleMaster }, nil, []string{core.RuleSemiSync}},
		{"without semi-sync nothing of it is asked", func(t *testing.T, a, _ *node) { a.exec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0") },
			func(o *options, _, _ *node) { o.Role = core.RoleMaster }, func(c *core.Config) { c.SemiSync = false }, nil},
		{"fenced primary", func(t *testing.T, a, _ *node) { a.exec(t, "SET GLOBAL read_only=1") },
			func(o *options, _, _ *node) { o.Role = core.RoleMaster }, nil, []string{core.RuleReadOnly}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a, b, c := servers(t)
			if tt.arrange != nil {
				tt.arrange(t, a, b)
			}
			o := options{Role: core.RoleSlave, Source: a.address(), SourceVersion: a.value(t, "SELECT VERSION()"),
				Peers: map[string]uint32{c.address(): 3}}
			if tt.options != nil {
				tt.options(&o, a, b)
			}
			on := b
			if o.Role == core.RoleMaster || o.Source == "primary" {
				on = a
			}
			s := on.server(t, func(c *core.Config) { c.AdminUsers = []string{"root", "boss"} })
			if tt.config != nil {
				tt.config(&s.Cfg)
			}
			list, err := s.Preflight(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			got := broken(list)
			if !slices.Equal(got, tt.want) {
				t.Errorf("broken %v, want %v\n%+v", got, tt.want, list)
			}
			for _, f := range list {
				if f.Rule == "" || f.Input == "" || f.OK != (f.Detail == "") {
					t.Errorf("finding %+v", f)
				}
			}
		})
	}
}

func TestPreflightRefusesRole(t *testing.T) {
	n := &node{port: 1, sock: "none"}
	if _, err := n.server(t).Preflight(t.Context(), core.PreflightOptions{}); err == nil || !strings.Contains(err.Error(), "role") {
		t.Errorf("%v", err)
	}
}
