package agent

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// A replaced primary whose binary log ends with a MyISAM write behind an unacknowledged commit refuses to truncate it.
func TestRealAbortedStart(t *testing.T) {
	for name, byAgent := range map[string]bool{"started again by hand": false, "started again by its agent": true} {
		t.Run(name, func(t *testing.T) {
			a, b := pair(t)
			started := make(chan error, 1)
			if byAgent {
				a.ServeRestarts(func(ctx context.Context, _ string) error {
					err := a.mariadb.Start(ctx, a.serverConf()...)
					started <- err
					return err
				})
			}
			crashBehindMyISAM(t, a, b)
			if err := a.mariadb.Start(t.Context(), a.serverConf()...); err == nil {
				t.Fatal("the server has started at once, so the scene shows nothing")
			}
			eventually(t, "the next start is a plain one", func() bool { return a.serverConf() == nil })
			if byAgent {
				eventually(t, "the agent has started the server", func() bool { return len(started) == 1 })
				ok(t, <-started)
			} else {
				a.start(t, a.serverConf()...)
			}
			eventually(t, "it is errant", func() bool { return a.keeper.last().Tasks.Rebuild != "" })
			a.alarmed("errant")
			const rows = "SELECT CONCAT(GROUP_CONCAT(id ORDER BY id), ' ', @@read_only + 0) FROM app.t"
			if old, now := a.value(t, rows), b.value(t, rows); old != "1,2 1" || now != "1 0" {
				t.Errorf("rows and read_only are %q on the old primary, and %q on the new one", old, now)
			}
		})
	}
}

// crashBehindMyISAM fails over from a to b. Row 1 was acknowledged. Only a has logged row 2, and a MyISAM write after it.
func crashBehindMyISAM(t *testing.T, a, b *node) {
	b.replicate(t, a)
	say := func(s api.Stamp, committed uint64, primary *node) {
		a.named(s, committed, primary, true)
		b.named(s, committed, primary, true)
	}
	say(stamp(0, api.StepIdle), 0, a)
	a.run(a.keeper)
	b.run(b.keeper)
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 1)
	a.open(t)
	a.exec(t, "CREATE TABLE app.hits(id INT PRIMARY KEY) ENGINE=MyISAM; INSERT INTO app.t VALUES (1)")

	say(stamp(1, api.StepStopping), 0, a)
	b.order(t, stamp(1, api.StepStopping), api.PrepareDatasource, api.PrepareDatasourceRequest{HostGroup: "orders", Candidate: b.me})
	b.order(t, stamp(1, api.StepFencing), api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: b.me, TimeoutMS: 60_000})
	var writes sync.WaitGroup
	for _, write := range []string{"INSERT INTO app.t VALUES (2)", "INSERT INTO app.hits VALUES (1)"} {
		before := a.logSize(t)
		writes.Go(func() {
			if _, err := a.root.Exec(write); err == nil {
				t.Errorf("%s was acknowledged", write)
			}
		})
		eventually(t, write+" is logged", func() bool { return a.logSize(t) != before })
	}
	a.mariadb.Kill()
	writes.Wait()
	eventually(t, "the keepers hear of it", func() bool { return a.keeper.last().Dead })

	say(stamp(1, api.StepIdle), 1, b)
	eventually(t, "the replica is promoted", func() bool { return b.keeper.last().Role == "primary" })
	eventually(t, "the old primary is to truncate", func() bool { return a.MayStart(t.Context()) == nil && a.serverConf() != nil })
}

// logSize returns the bytes in the server's newest binary log. The server's own answer would wait behind the commits.
func (n *node) logSize(t *testing.T) int64 {
	logs, err := filepath.Glob(filepath.Join(n.mariadb.DataDir(), "bin.??????")) // not the .idx files of MariaDB 11.4
	ok(t, err)
	info, err := os.Stat(logs[len(logs)-1])
	ok(t, err)
	return info.Size()
}
