package replication

import (
	"context"
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// stoppedDatabase is a server whose binary log says this about its previous process.
type stoppedDatabase struct {
	fakeDatabase
	crashed  bool
	recovery int64
	err      error
}

func (d stoppedDatabase) Crashed(context.Context) (bool, error)       { return d.crashed, d.err }
func (d stoppedDatabase) LastRecovery(context.Context) (int64, error) { return d.recovery, d.err }

// Each step has a new agent process.
func TestACrashIsRemembered(t *testing.T) {
	const now = 6500
	dir := t.TempDir()
	for _, step := range []struct {
		what    string
		started int64
		db      stoppedDatabase
		damaged bool
		want    int64
	}{
		{what: "a clean start", started: 1000},
		{what: "a crash", started: 2000, db: stoppedDatabase{crashed: true, recovery: 2003}, want: 2000},
		{what: "a clean restart", started: 2500, db: stoppedDatabase{recovery: 2003}, want: 2000},
		{what: "the binary log is purged", started: 2500, want: 2000},
		{what: "a recovery that no agent saw", started: 3000, db: stoppedDatabase{recovery: 2900}, want: 3000},
		{what: "an unreadable binary log", started: 4000, db: stoppedDatabase{err: fs.ErrPermission}, want: 4000},
		{what: "a damaged crash.json", started: 5000, damaged: true, want: now},
	} {
		state := mysql.State{Reachable: true, ReadOnly: true, Started: step.started, Uptime: 1}
		scene := newScene(state)
		r := &Restarts{Env: scene.env(), Database: step.db, Memory: scene, Dir: dir, LastRecovery: step.db.LastRecovery}
		r.Now = func() time.Time { return time.Unix(now, 0) }
		if step.damaged {
			if err := os.WriteFile(r.crashFile().Path(), []byte(`{"star`), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r.Load()
		r.Look(t.Context(), state)
		if got := r.start.LastCrash(); got != step.want {
			t.Errorf("%s: the last crash is %d, want %d", step.what, got, step.want)
		}
	}
}
