package memorytables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// maxRounds bounds the stops of the applier that one operation mends.
const maxRounds = 1000

// stop is where the applier has last failed on a MEMORY table.
type stop struct {
	table    Name
	position string
	tries    int
}

// Prepare precedes a start of the applier, also that of a standby's channel.
func (t *Tables) Prepare(ctx context.Context) {
	t.notice(ctx, orderLimit, false)
	if r := connection(t.State()); r != nil && r.SQLErrno != 0 {
		t.mend(ctx)
	}
}

// connection returns the one whose applier may run, or nil.
func connection(st core.State) *core.Replication { return cmp.Or(st.Replication, st.Channel) }

// Apply runs an operation that starts the applier or waits for it, and again whenever a MEMORY table has stopped the applier.
// It needs no primary.
func (t *Tables) Apply(ctx context.Context, operation func() error) error {
	t.Prepare(ctx)
	for round := 1; ; round++ {
		err := operation()
		if failure, ok := errors.AsType[*core.ReplicationError](err); !ok || failure.Thread != "sql" || round == maxRounds || !t.mend(ctx) {
			return err
		}
	}
}

// Vouch refuses a candidate whose table has lost rows by a conversion of which the keepers may not know yet.
func (t *Tables) Vouch(ctx context.Context) error {
	if len(t.noted().Doubts.with(missing)) > 0 {
		if err := t.refresh(ctx, orderLimit); err != nil { // an outage would cost more than that doubt
			t.Log.Warn("a MEMORY table that lacks rows may have been converted", "error", err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if tables := t.record.Doubts.with(converted); len(tables) > 0 && time.Since(t.convertedAt) < spread {
		return fmt.Errorf("%s lacks rows of %s, which was a MEMORY table at its restart", t.shared.Address(), listed(tables))
	}
	return nil
}

// Empty precedes a promotion, and empties the tables that have only a part of their rows. The other replicas then copy the empty
// tables. A failure is only logged, because it must not keep the group from writing.
func (t *Tables) Empty(ctx context.Context) {
	if len(t.noted().Doubts.with(missing)) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	failures := t.refresh(ctx, orderLimit/3)
	tables := t.noted().Doubts.with(missing)
	for _, name := range tables {
		failures = errors.Join(failures, t.shared.Change(ctx, "emptying "+name.String(), func(c *core.Session) error {
			return t.withTable(ctx, c, name, func(m table) error {
				have, err := m.read(ctx, m.reader)
				if err != nil {
					return err
				}
				return m.replace(ctx, have, rows{})
			})
		}))
	}
	if failures != nil {
		t.Log.Error("MEMORY tables of the new primary may have only a part of their rows: TRUNCATE them", "tables", listed(tables), "error", failures)
	} else if len(tables) > 0 {
		t.Log.Warn("MEMORY tables of the new primary are empty, as after a restart", "tables", listed(tables))
	}
}

// mend reports whether the applier has failed on a MEMORY table that now has the rows which the relay log changes.
func (t *Tables) mend(ctx context.Context) (mended bool) {
	ctx, cancel := context.WithTimeout(ctx, workLimit)
	defer cancel()
	err := t.shared.Change(ctx, "repair of a MEMORY table", func(c *core.Session) error {
		r, err := awaitStopped(ctx, c)
		if err != nil || r == nil || r.Applying() {
			return err
		}
		name, err := t.failedTable(ctx, c)
		if err != nil {
			return err
		}
		if err := t.withTable(ctx, c, name, func(m table) error { return t.supply(ctx, c, r, m) }); err != nil {
			return err
		}
		mended = true
		return t.startApplier(ctx)
	})
	if err != nil && !errors.Is(err, errNotMemory) {
		t.Log.Warn("the applier stays stopped, perhaps for a row that a MEMORY table has lost", "error", err)
	}
	return mended
}

// awaitStopped waits for an applier that shows an error while its workers end.
func awaitStopped(ctx context.Context, c *core.Session) (*core.Replication, error) {
	for end := time.Now().Add(time.Second); ; {
		all, err := c.Connections(ctx)
		r := cmp.Or(all.Default, all.Channel)
		if err != nil || !r.Applying() || r.SQLErrno == 0 || time.Now().After(end) || !wait.Sleep(ctx, 10*time.Millisecond) {
			return r, err
		}
	}
}

// failedTable returns the MEMORY table in which the applier has missed a row, or met a duplicate.
func (t *Tables) failedTable(ctx context.Context, c *core.Session) (Name, error) {
	query := "SHOW ALL SLAVES STATUS"
	if t.shared.Flavor() == core.MySQL { // this table also has an applier without workers
		query = "SELECT LAST_ERROR_NUMBER AS Last_SQL_Errno, LAST_ERROR_MESSAGE AS Last_SQL_Error FROM performance_schema.replication_applier_status_by_worker"
	}
	failures, err := c.Query(ctx, "read the applier's error", query)
	if err != nil {
		return Name{}, err
	}
	for _, failure := range failures {
		_, text, found := strings.Cut(failure["Last_SQL_Error"], " event on table ")
		if n := failure.Uint("Last_SQL_Errno"); found && (n == numNoRow || n == numDuplicate) {
			text, _, _ = strings.Cut(text, "; ")
			return t.memoryTable(ctx, text)
		}
	}
	return Name{}, errNotMemory
}

// memoryTable finds the table of a text such as "shop.sessions", in which either name may have a dot.
func (t *Tables) memoryTable(ctx context.Context, text string) (Name, error) {
	c, end, err := t.dial(ctx, t.shared.Address())
	if err != nil {
		return Name{}, err
	}
	defer end()
	for i, b := range []byte(text) {
		if b != '.' {
			continue
		}
		name := Name{text[:i], text[i+1:]}
		if engine, err := engineOf(ctx, c, name); err != nil || engine == "MEMORY" {
			return name, err
		}
	}
	return Name{}, errNotMemory
}

// supply gives a table the rows that the relay log expects, which its row events show. It keeps the other rows, so that they need
// no further stop, unless one of them may be in the way.
func (t *Tables) supply(ctx context.Context, c *core.Session, r *core.Replication, m table) (err error) {
	b := backlog{layout: m.layout}
	if b.reached, err = t.positionOf(ctx, c, "gtid_slave_pos"); err != nil {
		return err
	}
	tries := t.countStop(m.name, b.reached.String())
	if tries > 2 {
		return fmt.Errorf("the applier fails on %s again, although that has the rows of the relay log", m.name)
	}
	if err := t.markMissing(ctx, m.name); err != nil {
		return err
	}
	if err := b.read(ctx, c, r); ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil { // the applier stops again if it needs more
		t.Log.Debug("the relay log was not read to its end", "table", m.name.String(), "error", err)
	}
	have, err := m.read(ctx, m.reader)
	if err != nil {
		return err
	}
	needed := rows{}
	needed.undo(b.changes)
	if tries == 1 {
		want := maps.Clone(have)
		for _, change := range b.changes {
			delete(want, change.after) // MariaDB leaves what a failed statement has changed
		}
		maps.Copy(want, needed)
		if err := m.replace(ctx, have, want); !errors.Is(err, errDuplicate) {
			return err
		}
		if have, err = m.read(ctx, m.reader); err != nil {
			return err
		}
	}
	return m.replace(ctx, have, needed)
}

func (t *Tables) countStop(table Name, position string) (tries int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lastStop.table != table || t.lastStop.position != position {
		t.lastStop = stop{table: table, position: position}
	}
	t.lastStop.tries++
	return t.lastStop.tries
}
