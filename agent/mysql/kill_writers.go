package mysql

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/transport/wait"
)

// sweep kills a read-only server's possible writers, the accounts in w, and waits until they are gone. Other open
// transactions cannot commit; sweep kills them once, to free their locks. With patient, sweep waits for a fresh
// INNODB_TRX. Otherwise it skips a possibly stale list, so that no session dies for a finished transaction.
func (s *Server) sweep(ctx context.Context, c *session, w *writers, patient bool, killed *[]Killed) error {
	transactions := !s.swept.Load()
	if pause := s.transactionsFresh(); transactions && pause > 0 {
		if !patient {
			transactions = false
		} else if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	for {
		now, err := c.awaitAcks(ctx)
		if err != nil {
			return err
		}
		if transactions {
			s.transactionsRead()
			if now, err = c.clients(ctx, clientsWithTrxQuery); err != nil {
				return err
			}
		}
		list := victims(now, s.cfg.User, w)
		clean := len(list) == 0 && waitingForAck(now) == nil
		if hasWriter(list) {
			list, err = s.killFrozen(ctx, c, w, list)
		} else {
			err = c.kill(ctx, list)
		}
		*killed = append(*killed, list...)
		if err != nil {
			return err
		}
		if err := c.awaitGone(ctx, list); err != nil {
			return err
		}
		if transactions {
			s.swept.Store(true)
			transactions = false
		}
		if clean {
			return nil
		}
		// Once more, for a writer that has logged in meanwhile.
	}
}

// awaitAcks waits until no session waits for an acknowledgement, then returns all sessions. Without a connected replica
// it times out with ErrWaitingForAck.
func (c *session) awaitAcks(ctx context.Context) ([]client, error) {
	for {
		now, err := c.clients(ctx, clientsQuery)
		if err != nil {
			return nil, err
		}
		ack := waitingForAck(now)
		if ack == nil {
			return now, nil
		}
		if !wait.Sleep(ctx, ackPause) {
			return nil, fmt.Errorf("%w: %w", ack, ctx.Err())
		}
	}
}

// killFrozen kills under the global read lock, which blocks commits. Otherwise a writer could start waiting for an
// acknowledgement after the check, and KILL would commit its transaction.
func (s *Server) killFrozen(ctx context.Context, c *session, w *writers, list []Killed) ([]Killed, error) {
	left := remaining(ctx, s.cfg.StatementTimeout)
	if left <= 0 {
		return nil, fmt.Errorf("freeze: no time left: %w", context.DeadlineExceeded)
	}
	err := c.execWithin(context.WithoutCancel(ctx), left+s.cfg.StatementTimeout, "flush tables with read lock",
		limited(left, "FLUSH TABLES WITH READ LOCK"))
	if err != nil {
		c.discard()
		if timedOut(err) {
			err = fmt.Errorf("%w: %w", ErrFenceTimeout, err)
		}
		return nil, err
	}
	dctx, cancel := s.detached(ctx)
	defer cancel()
	now, err := c.clients(dctx, clientsQuery)
	if err == nil {
		err = waitingForAck(now)
	}
	if err == nil {
		list = append(onlyTransactions(list), victims(now, s.cfg.User, w)...)
		err = c.kill(dctx, list)
	} else {
		list = nil
	}
	if uerr := c.exec(dctx, "unlock tables", "UNLOCK TABLES"); uerr != nil {
		c.discard() // the lock ends with the connection
		err = errors.Join(err, uerr)
	}
	return list, err
}

func onlyTransactions(list []Killed) (out []Killed) {
	for _, k := range list {
		if k.Why == whyOpenTransaction {
			out = append(out, k)
		}
	}
	return out
}
