package chaos

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The checkers at a run's end see only the final rows. An old primary may bring a lost row back, and a later clone may remove a stray one.
// So each round of G19 has audits of its own.

// lostWrite begins an audit's report of an acknowledged write that is gone.
const lostWrite = "I5: an acknowledged write is lost"

// auditPrimary checks that a new primary has all that clients were told or shown, before the old one returns.
func (g *endingRun) auditPrimary(ctx context.Context) error {
	writes, seen := g.Writes.Writes(), g.readers.sightings(g.audited)
	primary, err := g.Data.primary(ctx)
	if err != nil {
		return err
	}
	rows, err := primary.rowsAbove(ctx, g.audited)
	if err != nil {
		return err
	}
	for _, w := range writes {
		if w.ID > g.audited && w.Outcome == check.OK && rows[w.ID] < w.Parts {
			g.Violation("%s on %s: %v", lostWrite, primary.Name(), w)
		}
	}
	g.judgePhantoms(seen, primary.Name(), func(id int64) bool { return rows[id] > 0 })
	return nil
}

// auditReturned checks that an old primary, which counts as healthy again, has no row of its own.
func (g *endingRun) auditReturned(ctx context.Context, old *DBHost) error {
	primary, err := g.Data.primary(ctx)
	if err != nil {
		return err
	}
	has, err := old.rowsAbove(ctx, g.audited)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, caughtUpTime)
	defer cancel()
	err = testkit.Poll(limited, 100*time.Millisecond, func(ctx context.Context) error { // a replica can show a commit before its primary
		rows, err := primary.rowsAbove(ctx, g.audited)
		for id := range has {
			if err == nil && rows[id] == 0 {
				err = fmt.Errorf("%s lacks write %d", primary.Name(), id)
			}
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		g.Violation("I5: %s counts as healthy, and has rows of its own: %v", old.Name(), err)
	}
	return ctx.Err()
}

// rowsAbove counts the rows of each write above an id.
func (h *DBHost) rowsAbove(ctx context.Context, id int64) (map[int64]int, error) {
	ctx, cancel := context.WithTimeout(ctx, caughtUpTime)
	defer cancel()
	rows, err := h.Rows(ctx, "SELECT id FROM "+dataTable+" WHERE id > ?", id)
	if err != nil {
		return nil, err
	}
	count := map[int64]int{}
	for _, row := range rows {
		id, err := strconv.ParseInt(row["id"], 10, 64)
		if err != nil {
			return nil, err
		}
		count[id]++
	}
	return count, nil
}
