package agent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// Replicates and TakeBack are scripted: "Replicates" and "TakeBack" of fail say what is wrong. Without a
// position of the binary log there is nothing that could be taken back.
func (d *fakeDatabase) Replicates(ctx context.Context, r *mysql.Replication, _ mysql.Source) (bool, error) {
	err := d.begin(ctx, "Replicates")
	return err == nil && r.Source() == alias, err
}

func (d *fakeDatabase) TakeBack(ctx context.Context, _ string) error {
	err := d.begin(ctx, "TakeBack")
	if err == nil && d.state.GTIDBinlogPos == "" {
		err = mysql.ErrErrantData
	}
	if err == nil {
		d.set(func() { d.state.GTIDBinlogPos = d.state.GTIDSlavePos; delete(d.fail, "Follow") })
	}
	return err
}

func (d *fakeDatabase) ReleaseApplier(ctx context.Context) error {
	err := d.begin(ctx, "ReleaseApplier")
	if err == nil {
		d.set(func() { d.state.SemiSync.SourceEnabled = false })
	}
	return err
}

func (d *fakeDatabase) UnblockHosts(ctx context.Context) (bool, error) {
	return false, d.begin(ctx, "UnblockHosts")
}

func (d *fakeDatabase) Login(ctx context.Context) error { return d.begin(ctx, "Login") }

// Reach finds the server_id 7 everywhere.
func (d *fakeDatabase) Reach(ctx context.Context, _ mysql.Source) (string, error) {
	return "7", d.begin(ctx, "Reach")
}

const alias = "db1.example.net:3302" // of the primary

// A new group whose replication was set up with other names.
func TestRenamed(t *testing.T) {
	for _, c := range []struct {
		name, source string
		err          error
		did          []string
		alarmed      string
	}{
		{"the primary by another name", alias, nil, []string{"Follow"}, ""},
		{"another server", other, nil, nil, "replicates from " + other},
		{"the primary's name does not work here", alias, errors.New("no such host"), nil, "no such host"},
	} {
		simnet.Run(t, c.name, func(t *testing.T) {
			state := replica()
			state.Replication = replicating(c.source)
			r := newLeased(t, state)
			if c.err != nil {
				r.db.set(func() { r.db.fail["Replicates"] = c.err })
			}
			if err := r.hear(grant(stamp(0, api.StepIdle), 0, primary, true)); (err != nil) != (c.err != nil) {
				t.Errorf("%v, want %v", err, c.err)
			}
			r.did(c.did...)
			r.alarmed(c.alarmed)
		})
	}
}

// What a server wrote itself is taken back once it is seen, and looked for only once when it carries data.
func TestTakeBack(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		state := replica()
		state.ServerID, state.GTIDBinlogPos, state.GTIDSlavePos = 7, "0-7-6", "0-1-5"
		r := newLeased(t, state)
		r.db.set(func() { r.db.fail["TakeBack"] = fmt.Errorf("%w: 0-7-6 is CREATE USER", mysql.ErrErrantData) })
		g := grant(stamp(1, api.StepIdle), 1, primary, true)
		for range 3 {
			ok(t, r.hear(g))
		}
		r.did("TakeBack")
		r.alarmed("") // it replicates

		r.db.set(func() {
			r.db.state.Replication = nil
			r.db.fail["Follow"] = &mysql.ErrantError{GTIDs: []mysql.GTID{{Domain: 0, Server: 7, Seq: 6}}}
		})
		if err := r.hear(g); err == nil || !strings.Contains(r.View().Alarm, "CREATE USER") {
			t.Errorf("the alarm does not name the statement: %v, %q", err, r.View().Alarm)
		}
		r.db.set(func() {
			r.db.fail["TakeBack"], r.db.state.GTIDBinlogPos, r.db.state.GTIDBinlogState = nil, "0-7-7", "0-7-7"
		})
		ok(t, r.hear(g))
		r.alarmed("")
	})
}

// A failure that may pass is retried after a pause, although the server's positions stay the same.
func TestTakeBackRetries(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		state := replica()
		state.ServerID, state.GTIDBinlogPos, state.GTIDSlavePos = 7, "0-7-6", "0-1-5"
		r := newLeased(t, state)
		g := grant(stamp(1, api.StepIdle), 1, primary, true)
		for i, failure := range []error{context.DeadlineExceeded, mysql.ErrErrantData} {
			r.db.set(func() { r.db.fail["TakeBack"] = failure })
			ok(t, r.hear(g))
			ok(t, r.hear(g))
			r.did([]string{"TakeBack", "TakeBack"}[:i+1]...)
			r.later(time.Minute)
		}
		ok(t, r.hear(g))
		r.did("TakeBack", "TakeBack")
	})
}

// TestRealNamesAndFlush is both on real servers: the configuration has another name than replication, and an operator flushes.
func TestRealNamesAndFlush(t *testing.T) {
	a, b := pair(t)
	b.exec(t, fmt.Sprintf(`CHANGE MASTER TO MASTER_HOST='localhost', MASTER_PORT=%s, MASTER_USER='zero_repl', MASTER_PASSWORD='rp', MASTER_USE_GTID=slave_pos`,
		a.me.Address[len("127.0.0.1:"):])) // and not started since the server was
	for _, n := range []*node{a, b} {
		g := grant(stamp(0, api.StepIdle), 0, a.me.Address, true)
		g.Primary = a.me
		n.keeper.grants = []api.Grant{g}
		n.run(n.keeper)
	}
	eventually(t, "the replica follows the primary by its configured name", func() bool {
		beat := b.keeper.last()
		return beat.Source == a.me.Address && beat.Receiving && beat.Unfit == ""
	})
	a.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY)")
	eventually(t, "the replica is idle", func() bool { return b.value(t, "SELECT @@gtid_slave_pos") == a.value(t, "SELECT @@gtid_binlog_pos") })
	b.exec(t, "FLUSH PRIVILEGES; SET GLOBAL rpl_semi_sync_master_enabled=1") // the second is what a my.cnf may have
	a.exec(t, "INSERT INTO app.t VALUES (1)")
	eventually(t, "the row is on both", func() bool {
		var n int
		return b.root.QueryRowContext(t.Context(), "SELECT COUNT(*) FROM app.t").Scan(&n) == nil && n == 1
	})
	eventually(t, "no alarm", func() bool { return b.View().Alarm == "" })
}
