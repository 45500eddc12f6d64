package memorytables

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const numNoTable = 1146

var errNotNow = errors.New("the replica or its group is busy")

// copy gives a table the rows that the primary had at the replica's position. It gives way to every order.
func (t *Tables) copy(ctx context.Context, name Name, place Place) error {
	if !place.Writes {
		return errors.New("this site does not write")
	}
	ctx, cancel := context.WithTimeout(ctx, workLimit)
	defer cancel()
	ctx, release, err := t.RoleLock.Take(ctx, rolelock.Reconcile)
	if err != nil {
		return errNotNow
	}
	defer release()
	if t.Place() != place {
		return errNotNow
	}
	err = t.shared.Change(ctx, "copy", func(c *core.Session) error {
		r, err := c.Replica(ctx)
		if err != nil {
			return err
		}
		if !r.Receiving() || r.Source() != place.Primary || !r.Applying() && r.SQLErrno == 0 {
			return errNotNow
		}
		if filters, err := t.Server.Greeted().Filters(ctx); err != nil || len(filters) > 0 {
			return cmp.Or(err, errors.New("the replica has a filter, which may be meant to keep those rows out"))
		}
		if busy, err := core.ApplierBusy(ctx, c); err != nil || busy {
			return cmp.Or(err, errNotNow)
		}
		primary, end, err := t.dial(ctx, place.Primary)
		if err != nil {
			return err
		}
		defer end()
		// A stop that was abandoned on its way could come after the start.
		if err = c.Exec(context.WithoutCancel(ctx), "stop applying", "STOP REPLICA SQL_THREAD"); err == nil {
			err = t.withTable(ctx, c, name, func(m table) error { return t.copyStopped(ctx, c, primary, m) })
		}
		return errors.Join(err, t.startApplier(ctx))
	})
	switch {
	case rolelock.GaveWay(ctx):
		return errNotNow
	case errors.Is(err, errNotMemory):
		return nil
	}
	return cmp.Or(errors.Unwrap(err), err) // the finding names the server
}

func (t *Tables) copyStopped(ctx context.Context, c, primary *core.Session, m table) error {
	want, at, err := t.snapshot(ctx, primary, m.layout)
	if err != nil {
		return err
	}
	b := backlog{layout: m.layout, until: at}
	if b.reached, err = t.positionOf(ctx, c, "gtid_slave_pos"); err != nil {
		return err
	}
	if !b.reached.Covers(at) {
		r, err := awaitReceived(ctx, c, at.Minus(b.reached))
		if err != nil {
			return err
		}
		if err := b.read(ctx, c, r); err != nil {
			return err
		}
	}
	if want != nil {
		if !want.undo(b.changes) {
			return errors.New("the primary's rows do not fit its binary log")
		}
		if err := t.rewrite(ctx, m, want); err != nil {
			return err
		}
	}
	ctx, cancel := t.shared.Detached(ctx)
	defer cancel()
	return t.update(ctx, func(r *record) error {
		delete(r.Doubts, m.name)
		return nil
	})
}

// snapshot reads a table on the primary, and the position that has exactly those rows. A write logs its change before it releases
// the table's lock. The rows are nil if the primary has no such table.
func (t *Tables) snapshot(ctx context.Context, primary *core.Session, l layout) (all rows, at gtid.Set, err error) {
	// After a restart the first read is logged as a TRUNCATE, which a primary must not write before it is admitted.
	if fenced, err := primary.ReadOnly(ctx); err != nil || fenced {
		return nil, at, cmp.Or(err, errors.New("the primary is read-only"))
	}
	err = primary.Exec(ctx, "lock it on the primary", "LOCK TABLES "+l.name.quoted()+" READ")
	if err == nil {
		all, err = l.read(ctx, primary)
	} else if core.ErrNumber(err) == numNoTable {
		err = nil
	}
	if err == nil {
		at, err = t.positionOf(ctx, primary, "gtid_binlog_pos")
	}
	return all, at, cmp.Or(err, primary.Exec(ctx, "unlock it on the primary", "UNLOCK TABLES"))
}

func awaitReceived(ctx context.Context, c *core.Session, want gtid.Set) (*core.Replication, error) {
	end := time.Now().Add(orderLimit)
	for pauses := (wait.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}); ; {
		r, err := c.Replica(ctx)
		if err != nil {
			return nil, err
		}
		if received, err := gtid.Parse(r.GtidIOPos); err != nil || received.Covers(want) {
			return r, err
		}
		if time.Now().After(end) || !wait.Sleep(ctx, pauses.Next()) {
			return nil, errBehind
		}
	}
}

// rewrite makes a table hold want. An order waits a second for that, because a promotion empties a table that is half written.
func (t *Tables) rewrite(ctx context.Context, m table, want rows) error {
	have, err := m.read(ctx, m.reader)
	if err != nil || maps.Equal(have, want) {
		return err
	}
	if err := t.markMissing(ctx, m.name); err != nil {
		return err
	}
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		wait.Sleep(patient, time.Second)
		cancel()
	})()
	if err := m.replace(patient, have, want); err != nil {
		return err
	}
	t.Log.Info("copied the primary's rows of a MEMORY table", "table", m.name.String())
	return nil
}

func (t *Tables) markMissing(ctx context.Context, name Name) error {
	return t.update(ctx, func(r *record) error {
		r.Doubts[name] = missing
		return nil
	})
}
