package mariadb

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// skips is a replica that is going to skip 0-1-3, an update, behind which a has written so many rows.
func skips(t *testing.T, behind int) (a, b *node, s *Server) {
	t.Helper()
	a, b, _ = servers(t)
	a.exec(t, "CREATE TABLE app.visits (n INT, page CHAR(32)); INSERT INTO app.visits SELECT seq, MD5(seq) FROM app.seq_1_to_3000")
	caughtUp(t, a, b)
	reader := b.login(t, "app") // holds the update back until the FLUSH, even on a slow disk
	run(t, reader, "BEGIN")
	run(t, reader, "SELECT COUNT(*) FROM visits LOCK IN SHARE MODE")
	a.exec(t, "UPDATE app.visits SET n = n + 1")
	for range behind {
		a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	}
	hasReceived(t, a, b)
	b.exec(t, "FLUSH TABLES")
	run(t, reader, "ROLLBACK")
	return a, b, b.server(t)
}

// awaitErrant waits until an errant transaction has stopped the SQL thread. A worker reports the error before that.
func awaitErrant(t *testing.T, s *Server) {
	t.Helper()
	eventually(t, "the SQL thread stops", func() bool {
		r := must[core.State](t)(s.State(t.Context())).Replication
		return r.SQLRunning == "No" && errors.Is(r.Err(), core.ErrErrant)
	})
}

// TestFollowWhileApplying: the update fails only while Follow stops replication. A new source would erase the error.
func TestFollowWhileApplying(t *testing.T) {
	t.Parallel()
	a, b, s := skips(t, 2)
	c := a.peer(3)
	caughtUp(t, a, c)
	_, err := s.Follow(t.Context(), c.source())
	wholeOrRefused(t, a, b, err)
}

// wholeOrRefused checks the result of an operation on the replica of skips.
func wholeOrRefused(t *testing.T, a, b *node, err error) {
	t.Helper()
	if err != nil {
		if !errors.Is(err, core.ErrErrant) {
			t.Fatal(err)
		}
		return
	}
	caughtUp(t, a, b)
	if have, want := b.value(t, "SELECT SUM(n) FROM app.visits"), a.value(t, "SELECT SUM(n) FROM app.visits"); have != want {
		t.Errorf("the sum is %s, want %s: the update is missing in silence", have, want)
	}
}

// TestDrainFindsSkipped: the position that a failover waits for is reached, and a transaction before it is not there.
func TestDrainFindsSkipped(t *testing.T) {
	t.Parallel()
	_, _, s := skips(t, 2) // the other threads have all of them
	if rec, err := s.Drain(t.Context(), time.Minute); !errors.Is(err, core.ErrErrant) {
		t.Errorf("drained: %+v, %v", rec, err)
	}
}

// TestSkippedIsNotApplied: somebody flushes tables on a replica that applies a large update. The server rolls that back
// and counts it as applied; whoever started it again would have a replica that lacks it in silence.
func TestSkippedIsNotApplied(t *testing.T) {
	t.Parallel()
	a, b, s := skips(t, 8)
	awaitErrant(t, s)
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, core.ErrErrant) || !strings.Contains(err.Error(), "0-1-3 is missing here") {
			t.Errorf("%s: %v", what, err)
		}
	}
	_, err := s.Follow(t.Context(), a.source())
	refused("follow", err)
	refused("resume", s.Resume(t.Context()))
	_, err = s.Drain(t.Context(), time.Second)
	refused("drain", err)
	err = s.TakeBack(t.Context(), a.value(t, "SELECT @@gtid_binlog_state"))
	refused("take back", err)
	if !errors.Is(err, core.ErrErrantData) {
		t.Errorf("auto_clone would wait for an operator, though the FLUSH is in the binary log: %v", err)
	}
	if have, want := b.value(t, "SELECT SUM(n) FROM app.visits"), a.value(t, "SELECT SUM(n) FROM app.visits"); have == want {
		t.Error("the update is there: this server skips nothing any more, and nobody has to refuse it")
	}
}

// TestTakeBackWhileApplying: a FLUSH is taken back before the update that it is going to spoil was
// committed. Then nothing is missing, or the replica says so.
func TestTakeBackWhileApplying(t *testing.T) {
	t.Parallel()
	a, b, s := skips(t, 2)
	wholeOrRefused(t, a, b, s.TakeBack(t.Context(), a.value(t, "SELECT @@gtid_binlog_state")))
}
