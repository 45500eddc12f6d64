package mariadb

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// applierPatience is how long a change of the source waits for the applier's running transactions. It is no multiple of
// core.LockLook, because INNODB_TRX refreshes only after 100 ms without a reader.
const applierPatience = 330 * time.Millisecond

// undoableQuery lists the applier's threads whose work a KILL rolls back in full: row events on InnoDB, and an ALTER before its
// commit. In row format the changes of other engines are transactions of their own. Those must run to their end.
const undoableQuery = `SELECT p.ID FROM information_schema.PROCESSLIST p
LEFT JOIN information_schema.INNODB_TRX x ON x.trx_mysql_thread_id = p.ID
WHERE p.COMMAND IN ('Slave_SQL','Slave_worker') AND (p.STATE IN ('copy to tmp table','altering table')
OR p.STATE LIKE '%rows_log_event::%' AND x.trx_state = 'RUNNING' AND x.trx_rows_locked + x.trx_rows_modified > 0)`

// InterruptApplier stops an applier that does not catch up at once, and rolls its long transactions back. The relay log stays.
func (s *Server) InterruptApplier(ctx context.Context) (busy bool, err error) {
	err = s.change(ctx, "interrupt the applier", func(c *session) error {
		r, err := c.SingleSource(ctx)
		if err != nil || !r.Applying() {
			return err
		}
		received, err := core.ParseGTIDPos(r.GtidIOPos)
		if err != nil {
			return err
		}
		if done, err := (steps{}).Await(ctx, c.Session, received.Set(), applierPatience); done || err != nil {
			return err
		}
		busy = true
		defer s.interruptApplier(ctx)()
		_, err = c.stopApplying(ctx)
		return err
	})
	return busy, err
}

// interrupting runs a STOP SLAVE before a change to src, and interrupts the applier if that lasts. STOP SLAVE IO_THREAD needs this
// too, because it waits behind a STOP SLAVE SQL_THREAD that an earlier attempt has given up on.
func (s *Server) interrupting(ctx context.Context, src core.Source, stop func(context.Context) error) error {
	if !src.Unrecorded { // no commit waits for an observer
		defer s.interruptApplier(ctx)()
	}
	return stop(ctx)
}

// interruptApplier kills the applier's long transactions until stop is called. CHANGE MASTER needs a stopped applier, and STOP
// SLAVE lets parallel workers finish, which can take hours. The source sends those transactions again.
func (s *Server) interruptApplier(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for wait.Sleep(ctx, applierPatience) {
			// A KILL that was abandoned on its way could hit the next applier.
			whole, end := s.Detached(ctx)
			if err := s.killUndoable(whole); err != nil {
				s.Log.Warn("the applier stops only after its transaction", "error", err)
			}
			end()
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func (s *Server) killUndoable(ctx context.Context) error {
	c, err := s.workSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	threads, err := c.Query(ctx, "look for the applier's long transactions", undoableQuery)
	s.TransactionsRead()
	if err != nil || len(threads) == 0 {
		return err
	}
	list := make([]core.Killed, len(threads))
	for i, t := range threads {
		list[i] = core.Killed{ID: t.Uint("ID"), User: "the applier"}
	}
	s.Log.Info("rolling the applier's transaction back, because commits may wait for this replica", "threads", len(list))
	return c.Kill(ctx, list)
}
