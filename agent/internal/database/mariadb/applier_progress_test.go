package mariadb

import (
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestDrainLiftsDelay: a replica that applies an hour late on purpose is drained at once.
func TestDrainLiftsDelay(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=3600; START SLAVE")
	for range 3 {
		a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	}
	hasReceived(t, a, b)
	a.exec(t, "SET GLOBAL read_only=1; RESET MASTER") // nobody can send it again
	rec := must[core.Received](t)(s.Drain(t.Context(), patience))
	if rec.GTID != "0-1-3" || rec.Applied != "0-1-3" || b.rows(t) != "3" {
		t.Errorf("%+v, %s rows", rec, b.rows(t))
	}
	promote(t, s)
}

// TestDrainSaysWhetherItIsAtWork: within one transaction no position moves; one that waits for a
// lock is not at work.
func TestDrainSaysWhetherItIsAtWork(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	a.exec(t, "USE app; CREATE TABLE app.pages(n INT, page VARCHAR(40)); INSERT INTO app.pages SELECT seq, MD5(seq) FROM seq_1_to_20000")
	caughtUp(t, a, b)
	a.exec(t, "UPDATE app.pages SET n=n+1") // without a key each row is looked for among all
	hasReceived(t, a, b)
	late := func() *core.PositionTimeoutError {
		_, err := s.Drain(t.Context(), time.Second)
		late, ok := errors.AsType[*core.PositionTimeoutError](err)
		if !ok {
			t.Fatalf("drained: %v", err)
		}
		return late
	}
	if e := late(); !e.Working {
		t.Errorf("it is at work: %v", e)
	}
	b.exec(t, "STOP SLAVE") // which it rolls back
	locked := b.login(t, "app")
	run(t, locked, "LOCK TABLES app.pages READ")
	if e := late(); e.Working {
		t.Errorf("it waits for a lock: %v", e)
	}
	run(t, locked, "UNLOCK TABLES")
}
