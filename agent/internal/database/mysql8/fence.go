package mysql8

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// cancelEvery separates two tries to cancel a statement, of which the first may have come too early.
const cancelEvery = 20 * time.Millisecond

// fenceStatement sets super_read_only, because CONNECTION_ADMIN writes under read_only alone (L6). That normally sets read_only too.
// But a persisted read_only=0 starts a server writable with super_read_only on, and setting that again changes nothing.
const fenceStatement = "SET GLOBAL super_read_only=1, GLOBAL read_only=1"

// fenced needs both variables. While a fence still waits for a writer, super_read_only reads 1 and read_only 0 (L7).
func fenced(v core.Record) bool { return v.ReadOnly() && v.On("super_read_only") }

func (steps) Fenced(ctx context.Context, c *core.Session) (bool, error) {
	v, err := c.One(ctx, "read read_only", "SELECT @@global.read_only AS read_only, @@global.super_read_only AS super_read_only")
	return fenced(v), err
}

// Bypass names no account, because super_read_only stops them all.
func (s *Server) Bypass(context.Context) ([]string, error) { return nil, nil }

// ExecBounded cancels the statement from a second connection, and awaits its answer. MySQL has no timeout for a SET, and
// an abandoned one takes effect later. lock_wait_timeout, in whole seconds, ends the statement if the agent dies.
func (t steps) ExecBounded(ctx context.Context, c *core.Session, bound time.Duration, what, statement string) error {
	end := time.Now().Add(bound)
	id, err := c.Value(ctx, "read the session's id", "SELECT CONNECTION_ID()")
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if err := c.Exec(ctx, "limit the wait for locks", "SET SESSION lock_wait_timeout="+strconv.Itoa(int(bound/time.Second)+1)); err != nil {
		return err
	}
	running, answered := context.WithCancel(ctx)
	var cancelling sync.WaitGroup
	cancelling.Go(func() {
		for pause := time.Until(end); wait.Sleep(running, pause); pause = cancelEvery {
			if err := t.cancelStatement(ctx, id); err != nil {
				t.Log.Warn("a statement outlasts its bound, and the server ends it within a second", "statement", what, "error", err)
				return
			}
		}
	})
	err = c.ExecWithin(ctx, bound+t.Cfg.StatementTimeout, what, statement)
	answered()
	cancelling.Wait() // a late KILL must not hit the next statement
	if core.ErrNumber(err) == core.NumInterrupted && !time.Now().Before(end) {
		err = fmt.Errorf("%s: cancelled after %s: %w", what, bound.Round(time.Millisecond), context.DeadlineExceeded)
	}
	return cmp.Or(err, c.Exec(ctx, "restore the wait for locks", "SET SESSION lock_wait_timeout=DEFAULT"))
}

func (s *Server) cancelStatement(ctx context.Context, id string) error {
	c, err := s.Session(ctx, s.Urgent)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Exec(ctx, "cancel the statement", "KILL QUERY "+id)
}

// BeforeFence looks for no privileged writers and no events, because super_read_only stops both.
func (t steps) BeforeFence(ctx context.Context, c *core.Session, res *core.FenceResult) (sweep func() error, err error) {
	if err := t.Unsupported(); err != nil {
		return nil, err
	}
	if err := c.PreparedXA(ctx); err != nil {
		return nil, err
	}
	if err := t.HopelessAck(ctx, c); err != nil {
		return nil, err
	}
	res.EventScheduler, err = t.StopScheduler(ctx, c)
	return func() (err error) {
		// XA COMMIT passes super_read_only (L8), and a client may have prepared a transaction since the first check.
		if err := c.PreparedXA(ctx); err != nil {
			return err
		}
		if t.TransactionsFresh() <= 0 { // Follow waits for a fresh list
			res.Killed, err = t.endTransactions(ctx, c)
		}
		return err
	}, err
}

// BeforeReopening only refuses incomplete data. One set has both the written and the applied transactions.
func (steps) BeforeReopening(ctx context.Context, c *core.Session) error {
	return refuseIncomplete(ctx, c)
}

// endTransactions kills the sessions with open transactions, once after each fence. They cannot commit, and their locks
// would block the applier. A waiting commit is spared: it would outlive the KILL (H2).
func (s *Server) endTransactions(ctx context.Context, c *core.Session) (killed []core.Killed, err error) {
	if s.Swept.Load() {
		return nil, nil
	}
	if pause := s.TransactionsFresh(); pause > 0 && !wait.Sleep(ctx, pause) {
		return nil, ctx.Err()
	}
	s.TransactionsRead()
	now, err := c.Clients(ctx, core.ClientsWithTrxQuery)
	if err != nil {
		return nil, err
	}
	if err := clientWaits(now); err != nil {
		return nil, err
	}
	for _, p := range now {
		if p.Modified+p.Locked > 0 && p.User != s.Cfg.User && !p.Internal() && p.Command != "Killed" {
			killed = append(killed, core.Killed{ID: p.ID, User: p.User, Host: p.Host, Why: core.WhyOpenTransaction})
		}
	}
	if err = c.Kill(ctx, killed); err == nil {
		err = c.AwaitGone(ctx, killed)
	}
	s.Swept.Store(err == nil)
	return killed, err
}
