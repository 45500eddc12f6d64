package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestServerConf: a server that is restarted may take back what it wrote only
// when the role of the primary is permanently lost. A planned switch may give it back.
func TestServerConf(t *testing.T) {
	t.Parallel()
	fence := func(kill bool) func(*rig) error {
		return func(r *rig) error {
			_, err := r.give(stamp(2, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: me(), BoundMS: 1000, Kill: kill})
			return err
		}
	}
	follow := func(r *rig) error {
		_, err := r.give(stamp(2, api.StepPromoting), api.FollowDatasource, api.FollowDatasourceRequest{HostGroup: "orders", Replica: me(), Primary: api.Datasource{Address: primary}, Acknowledge: true})
		return err
	}
	restore := func(r *rig) error {
		r.lend()
		_, err := r.give(stamp(2, api.StepRollingBack), api.RestoreDatasource, api.RestoreDatasourceRequest{HostGroup: "orders", Primary: me()})
		return err
	}
	granted := func(g api.Grant) func(*rig) error {
		return func(r *rig) error {
			_, _, err := r.reconciler.Adopt(r.call, g)
			return err
		}
	}
	restarted := func(r *rig) error {
		ok(r.t, r.Close())
		next := reopen(r.t, r.dir, r.db, func(c *Config) { c.ServerConf = r.cfg.ServerConf })
		next.lease.Secure()
		*r = *next
		return nil
	}
	mine := granted(grant(stamp(1, api.StepIdle), 1, own, true))
	for _, test := range []struct {
		name    string
		do      []func(*rig) error
		replica bool
	}{
		{"primary", nil, false},
		{"a planned fence", []func(*rig) error{fence(false)}, false},
		{"told twice", []func(*rig) error{fence(false), fence(false)}, false},
		{"and its agent was restarted", []func(*rig) error{fence(false), restarted}, false},
		{"rolled back", []func(*rig) error{fence(false), restore}, false},
		{"the commit, by an order", []func(*rig) error{fence(false), follow}, true},
		{"the commit, by a heartbeat", []func(*rig) error{fence(false), granted(grant(stamp(2, api.StepIdle), 2, primary, true))}, true},
		{"the commit after a restart", []func(*rig) error{fence(false), restarted, follow}, true},
		{"a failover's fence", []func(*rig) error{fence(true)}, false},
		{"a failover that is rolled back", []func(*rig) error{fence(true), restore}, false},
		{"a failover's commit", []func(*rig) error{fence(true), follow}, true},
		{"a failover's commit, by a heartbeat", []func(*rig) error{fence(true), granted(grant(stamp(2, api.StepIdle), 2, primary, true))}, true},
		{"a failover's fence after a planned one", []func(*rig) error{fence(false), fence(true)}, false},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "zero.cnf")
			r := newLeased(t, writable(), func(c *Config) { c.ServerConf = path })
			ok(t, mine(r))
			for i, f := range test.do {
				if err := f(r); err != nil {
					t.Fatalf("step %d: %v", i, err)
				}
			}
			text, err := os.ReadFile(path)
			ok(t, err)
			if got := strings.Contains(string(text), "init_rpl_role = SLAVE"); got != test.replica {
				t.Errorf("started as a replica: %v, want %v\n%s", got, test.replica, text)
			}
		})
	}
}

// TestServerConfOfCandidate: a candidate keeps what it has when it is restarted in the
// middle of its promotion, and also when another was taken.
func TestServerConfOfCandidate(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "zero.cnf")
		r := newLeased(t, replica(), func(c *Config) { c.ServerConf = path })
		is := func(what string, want bool) {
			t.Helper()
			text, err := os.ReadFile(path)
			ok(t, err)
			if got := strings.Contains(string(text), "init_rpl_role = SLAVE"); got != want {
				t.Errorf("%s: started as a replica: %v, want %v", what, got, want)
			}
		}
		hears := func(s api.Stamp, committed uint64, primary string) {
			t.Helper()
			_, _, err := r.reconciler.Adopt(r.call, grant(s, committed, primary, true))
			ok(t, err)
		}
		hears(stamp(1, api.StepIdle), 1, primary)
		is("a server whose past is unknown", true)
		_, err := r.prepare(2)
		ok(t, err)
		is("prepared", false)
		hears(stamp(2, api.StepCatchingUp), 1, primary)
		is("the old primary is still named", false)
		hears(stamp(2, api.StepPromoting), 2, other)
		is("another was taken", false)
		_, err = r.prepare(3)
		ok(t, err)
		_, err = r.promote(3)
		ok(t, err)
		is("promoted", false)
	})
}

// TestRealReplicaCrash: a replica is killed just after its relay log was deleted, and must start with all that it had applied.
func TestRealReplicaCrash(t *testing.T) {
	a, b := pair(t)
	b.replicate(t, a)
	for _, n := range []*node{a, b} {
		n.named(stamp(0, api.StepIdle), 0, a, true)
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 1)
	a.open(t)
	eventually(t, "the replica's next start truncates nothing", func() bool { return b.serverConf() == nil })
	b.exec(t, "SET GLOBAL innodb_flush_log_at_timeout = 2700") // InnoDB would otherwise write the commit within a second
	a.exec(t, "INSERT INTO app.t VALUES (1)")
	b.exec(t, "DO MASTER_GTID_WAIT('"+a.value(t, "SELECT @@gtid_binlog_pos")+"'); STOP SLAVE; CHANGE MASTER TO MASTER_USE_GTID=slave_pos")
	b.mariadb.Kill()
	a.mariadb.Kill()
	b.start(t, b.serverConf()...)
	if rows := b.value(t, "SELECT COUNT(*) FROM app.t"); rows != "1" {
		t.Errorf("the replica has %s rows, and had acknowledged 1", rows)
	}
}
