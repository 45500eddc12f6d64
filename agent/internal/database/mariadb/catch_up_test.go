package mariadb

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func (n *node) supplying(gtid string) core.CatchUpRequest {
	return core.CatchUpRequest{Host: "127.0.0.1", Port: uint16(n.port), ServerID: strconv.Itoa(n.id), GTID: gtid, Timeout: 20 * time.Second}
}

// TestCatchUp (R19, R27): b has received one row and c two. Neither has applied anything.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	candidate, source := b.server(t), c.server(t)
	b.exec(t, "STOP SLAVE SQL_THREAD")
	c.exec(t, "STOP SLAVE SQL_THREAD")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	must[core.Received](t)(candidate.StopReceiving(t.Context()))
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	want := must[core.Received](t)(source.StopReceiving(t.Context())).GTID

	wrong := c.supplying(want)
	wrong.ServerID = "99"
	if _, err := candidate.CatchUp(t.Context(), wrong); !errors.Is(err, core.ErrReplication) {
		t.Errorf("from another server than the one named: %v", err)
	}
	if r := must[core.State](t)(candidate.State(t.Context())).Replication; b.rows(t) != "1" || r.Source() != a.address() || r.IORunning != "No" {
		t.Errorf("after a failed catch-up it has %s rows, and its replication is %+v", b.rows(t), r)
	}

	c.exec(t, "SET GLOBAL replicate_ignore_db='other'")
	if _, err := source.Supply(t.Context(), time.Second); !errors.Is(err, core.ErrFiltered) {
		t.Errorf("a filtered source: %v", err)
	}
	c.exec(t, "SET GLOBAL replicate_ignore_db=''")
	if rec := must[core.Received](t)(source.Supply(t.Context(), 20*time.Second)); rec.Applied != want {
		t.Errorf("the source: %+v, want %s", rec, want)
	}
	c.exec(t, "INSERT INTO app.t(v) VALUES (3)") // too late for the candidate
	for range 2 {                                // a new leader repeats the order
		if rec := must[core.Received](t)(candidate.CatchUp(t.Context(), c.supplying(want))); rec.Applied != want || b.rows(t) != "2" {
			t.Errorf("the candidate: %+v and %s rows, want %s", rec, b.rows(t), want)
		}
	}
	if s := must[core.State](t)(candidate.State(t.Context())); s.Replication.IORunning != "No" || s.SemiSync.ReplicaEnabled {
		t.Errorf("it still receives, or would acknowledge: %+v, %+v", s.Replication, s.SemiSync)
	}

	if _, err := source.Supply(t.Context(), time.Second); !errors.Is(err, core.ErrErrant) {
		t.Errorf("a source with a write of its own: %v", err)
	}
	b.exec(t, "INSERT INTO app.t(v) VALUES (4)")
	if _, err := candidate.CatchUp(t.Context(), c.supplying(c.value(t, "SELECT @@gtid_binlog_pos"))); !errors.Is(err, core.ErrErrant) {
		t.Errorf("a candidate with a write of its own: %v", err)
	}
}
