package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// A session that holds a lock or a snapshot has idleShort, so that the server releases both if the agent hangs.
const idleShort, idleLong = "wait_timeout=3", "wait_timeout=120"

// holds say, for each attempt, how long a lock is awaited, and how long it is then held for the replicas.
var holds = []time.Duration{100 * time.Millisecond, 250 * time.Millisecond, 250 * time.Millisecond, time.Second}

var errBusy = errors.New("the primary granted no read lock, because of open transactions or constant writes")

// locksRows reports whether a lock on one key keeps its rows still. Other tables are locked as a whole. So is a
// system-versioned one, because a key names all versions of a row, and locking those in turn can deadlock a writer.
func (t *table) locksRows() bool { return t.transactional() && t.key.unique && !t.versioned }

// listStill lists rows at the same point of their history on all servers. While the primary holds a read lock on them, its position
// includes their last change, and no later transaction changes them. So a replica at or past that position must have the same rows.
//
// With locksRows, where must name one key. A session that waits for its only row lock is the lightest in any deadlock, so InnoDB
// rolls back no application's transaction for it.
func (w *walk) listStill(ctx context.Context, where string) (lists []listing, err error) {
	if w.locker.end == nil {
		if err := w.locker.open(ctx, w.logins); err != nil {
			return nil, err
		}
	}
	for _, hold := range holds {
		if err = catchUp(ctx, w.servers, hold); err == nil { // takes no lock that a lagging replica would waste
			lists, err = w.listLocked(ctx, where, hold)
		}
		if o, ok := errors.AsType[*obstacle](err); !errors.Is(err, errBusy) && (!ok || o.Kind != api.ObstacleBehind) {
			break
		}
	}
	return lists, err
}

func (w *walk) listLocked(ctx context.Context, where string, hold time.Duration) (lists []listing, err error) {
	t := w.table
	if !t.transactional() {
		err = w.locker.locked(ctx, t, where, hold, func() (err error) {
			// Another session of the primary would queue behind a waiting writer.
			servers := append([]*server{w.locker}, w.servers[1:]...)
			lists, err = abreast(ctx, servers, hold, func(s *server) (listing, error) { return t.list(ctx, s, where) })
			return err
		})
		return lists, err
	}
	err = w.locker.locked(ctx, t, where, hold, func() error {
		_, err := abreast(ctx, w.servers, hold, func(s *server) (struct{}, error) { return struct{}{}, s.snapshot(ctx, t, hold) })
		return err
	})
	if err != nil {
		return nil, errors.Join(err, doAll(w.servers, func(s *server) error { return s.release(ctx) }))
	}
	return onAll(w.servers, func(s *server) (listing, error) {
		l, err := t.list(ctx, s, where)
		return l, errors.Join(err, s.release(ctx))
	})
}

// locked calls f under a read lock. Its last query also proves that the session, and so the lock, has lasted.
func (s *server) locked(ctx context.Context, t *table, where string, patience time.Duration, f func() error) error {
	err := asBusy(s.lock(ctx, t, where, patience))
	if err == nil {
		err = f()
	}
	err = cmp.Or(s.stillPrimary(ctx), err)
	if ctx.Err() != nil && s.end != nil { // no statement can release the lock now, and a switch may be waiting
		s.end()
	}
	return errors.Join(err, s.exec(ctx, "UNLOCK TABLES"), s.release(ctx))
}

func (s *server) lock(ctx context.Context, t *table, where string, patience time.Duration) error {
	switch {
	case t.locksRows():
		return s.exec(ctx, "SET "+idleShort, "BEGIN", s.within(patience, "SELECT SUM("+t.hash()+")"+t.from(where)+" LOCK IN SHARE MODE"))
	case t.engine != "archive" || s.mysql:
		return s.exec(ctx, "SET "+idleShort, s.within(patience, "LOCK TABLES "+t.name+" READ"))
	}
	// MariaDB's read lock does not keep an ARCHIVE table still. A write lock must not wait, because that could deadlock a transaction.
	for began := time.Now(); ; {
		err := s.exec(ctx, "SET "+idleShort, "LOCK TABLES "+t.name+" WRITE NOWAIT")
		if !errors.Is(asBusy(err), errBusy) || time.Since(began) > patience || !wait.Sleep(ctx, time.Millisecond) {
			return err
		}
	}
}

// snapshot begins a consistent read. Its SELECT takes the metadata lock, because a snapshot does not cover DDL.
func (s *server) snapshot(ctx context.Context, t *table, patience time.Duration) error {
	return asBusy(s.exec(ctx, "SET "+idleShort, "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY", s.within(patience, "SELECT 1 FROM "+t.name+" LIMIT 0")))
}

func (s *server) release(ctx context.Context) error { return s.exec(ctx, "ROLLBACK", "SET "+idleLong) }

func asBusy(err error) error {
	if isOneOf(err, timedOut) || isOneOf(err, []uint16{1205, 1213}) {
		return fmt.Errorf("%w (%v)", errBusy, err)
	}
	return err
}
