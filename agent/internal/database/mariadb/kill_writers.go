package mariadb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// sweep kills a read-only server's possible writers, the accounts in w, and waits until they are gone. Other open
// transactions cannot commit; sweep kills them once, to free their locks. With patient, sweep waits for a fresh
// INNODB_TRX. Otherwise it skips a possibly stale list, so that no session dies for a finished transaction.
func (s *Server) sweep(ctx context.Context, c *session, w *writers, patient bool, killed *[]core.Killed) error {
	transactions := !s.Swept.Load()
	if pause := s.TransactionsFresh(); transactions && pause > 0 {
		if !patient {
			transactions = false
		} else if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	for {
		now, err := awaitAcks(ctx, c.Clients)
		if err != nil {
			return err
		}
		if transactions {
			s.TransactionsRead()
			if now, err = c.Clients(ctx, core.ClientsWithTrxQuery); err != nil {
				return err
			}
		}
		list := s.victims(now, w)
		clean := len(list) == 0 && core.WaitingForAck(now) == nil
		if hasWriter(list) {
			list, err = s.killFrozen(ctx, c, w, list)
		} else {
			err = c.Kill(ctx, list)
		}
		*killed = append(*killed, list...)
		if err != nil {
			return err
		}
		if err := c.AwaitGone(ctx, list); err != nil {
			return err
		}
		if transactions {
			s.Swept.Store(true)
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
func awaitAcks(ctx context.Context, list func(ctx context.Context, query string) ([]core.Client, error)) ([]core.Client, error) {
	var ack error
	for {
		now, err := list(ctx, core.ClientsQuery)
		if err != nil {
			if ack != nil && ctx.Err() != nil { // the time has ended during this listing
				err = fmt.Errorf("%w: %w", ack, err)
			}
			return nil, err
		}
		if ack = core.WaitingForAck(now); ack == nil {
			return now, nil
		}
		if !wait.Sleep(ctx, core.AckPause) {
			return nil, fmt.Errorf("%w: %w", ack, ctx.Err())
		}
	}
}

// killFrozen kills under the global read lock, which blocks commits. Otherwise a writer could start waiting for an
// acknowledgement after the check, and KILL would commit its transaction.
func (s *Server) killFrozen(ctx context.Context, c *session, w *writers, list []core.Killed) ([]core.Killed, error) {
	left := core.Remaining(ctx, s.Cfg.StatementTimeout)
	if left <= 0 {
		return nil, fmt.Errorf("freeze: no time left: %w", context.DeadlineExceeded)
	}
	err := c.ExecWithin(context.WithoutCancel(ctx), left+s.Cfg.StatementTimeout, "flush tables with read lock",
		limited(left, "FLUSH TABLES WITH READ LOCK"))
	if err != nil {
		c.Discard()
		if core.TimedOut(err) {
			err = fmt.Errorf("%w: %w", core.ErrFenceTimeout, err)
		}
		return nil, err
	}
	dctx, cancel := s.Detached(ctx)
	defer cancel()
	now, err := c.Clients(dctx, core.ClientsQuery)
	if err == nil {
		err = core.WaitingForAck(now)
	}
	if err == nil {
		list = append(onlyTransactions(list), s.victims(now, w)...)
		err = c.Kill(dctx, list)
	} else {
		list = nil
	}
	if uerr := c.Exec(dctx, "unlock tables", "UNLOCK TABLES"); uerr != nil {
		c.Discard() // the lock ends with the connection
		err = errors.Join(err, uerr)
	}
	return list, err
}

func onlyTransactions(list []core.Killed) (out []core.Killed) {
	for _, k := range list {
		if k.Why == core.WhyOpenTransaction {
			out = append(out, k)
		}
	}
	return out
}

// victims spares the agent's session as the administrator, which may be the only way to bring that account back (R51).
func (s *Server) victims(clients []core.Client, w *writers) []core.Killed {
	return slices.DeleteFunc(victims(clients, s.Cfg.User, w), func(k core.Killed) bool { return k.ID == s.AdminSession.Load() })
}
