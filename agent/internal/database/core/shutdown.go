package core

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// A MySQL server that shuts down accepts no connection. Each idle session may still send one statement, and is then closed.
// So the sessions for a fence in a shutdown are opened beforehand, one for each statement.
//
// While it has dump threads, the server also waits up to 8 s for its idle sessions to end.

const (
	// shutdownLook is the pause between two questions whether a shutdown has begun.
	shutdownLook = 100 * time.Millisecond
	// longestIdle is the largest wait_timeout, in seconds.
	longestIdle = "31536000"
)

// fencePauses precede the tries of a fence in a shutdown. There a fence cannot wait for a running write, and fails at once.
var fencePauses = []time.Duration{20 * time.Millisecond, 500 * time.Millisecond}

// ShuttingDown reports whether an error shows a server in its shutdown: the server says so, or has removed its socket.
func ShuttingDown(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	return ErrNumber(err) == NumShutdown || ok && errors.Is(dial, fs.ErrNotExist)
}

// FenceAtShutdown waits for a MySQL server's shutdown, and then makes the server read-only. begun without an error means
// that the server commits nothing more. The wait ends early when wanted returns false, or when a session is lost.
func (s *Server) FenceAtShutdown(ctx context.Context, wanted func() bool) (begun bool, err error) {
	lane := sql.OpenDB(s.connector)
	defer lane.Close()
	sessions := make([]*Session, 2+len(fencePauses))
	for i := range sessions {
		if sessions[i], err = s.Session(ctx, lane); err != nil {
			return false, err
		}
		defer sessions[i].Close()
		if _, err := sessions[i].Query(ctx, "keep an idle session", "SET SESSION wait_timeout="+longestIdle); err != nil {
			return false, err
		}
	}
	watcher, reserve := sessions[0], sessions[1:]
	for wait.Tick(ctx, shutdownLook) && wanted() {
		_, err := watcher.Value(ctx, "look for a shutdown", "SELECT @@global.version")
		if ErrNumber(err) == NumShutdown {
			defer s.closeIdle()
			return true, s.fenceInShutdown(ctx, reserve[0], reserve[1:])
		}
		for _, c := range reserve {
			err = errors.Join(err, c.stillOpen(ctx))
		}
		if err != nil {
			return false, err
		}
	}
	return false, ctx.Err()
}

// closeIdle closes the connections that the lanes keep open.
func (s *Server) closeIdle() {
	for _, lane := range []*sql.DB{s.Work, s.Urgent, s.Last} {
		lane.SetMaxIdleConns(0)
		lane.SetMaxIdleConns(1)
	}
}

// EndIdleSessions kills the clients' sessions that have neither a statement nor a transaction. The agent's stay, for its fence.
func (s *Server) EndIdleSessions(ctx context.Context) error {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if pause := s.TransactionsFresh(); pause > 0 && !wait.Sleep(ctx, pause) {
		return ctx.Err()
	}
	s.TransactionsRead()
	sessions, err := c.Clients(ctx, ClientsWithTrxQuery+" AND p.COMMAND = 'Sleep' AND t.trx_id IS NULL")
	if err != nil {
		return err
	}
	var idle []Killed
	for _, p := range sessions {
		if p.User != s.Cfg.User && !p.Internal() {
			idle = append(idle, Killed{ID: p.ID, User: p.User, Host: p.Host})
		}
	}
	return c.Kill(ctx, idle)
}

// stillOpen fails if the server has closed the session. It sends nothing.
func (c *Session) stillOpen(ctx context.Context) error {
	return c.Conn.Raw(func(conn any) error {
		if r, ok := conn.(driver.SessionResetter); ok {
			return r.ResetSession(ctx)
		}
		return nil
	})
}

// fenceInShutdown sends one statement through each session.
func (s *Server) fenceInShutdown(ctx context.Context, last *Session, fences []*Session) error {
	end, err := s.Begin(ctx, "fence in a shutdown") // a promotion in flight could still send its one statement
	if err != nil {
		return err
	}
	defer end()
	for i, c := range fences {
		if !wait.Sleep(ctx, fencePauses[i]) {
			return ctx.Err()
		}
		if err = c.Exec(ctx, "set super_read_only", "SET GLOBAL super_read_only=1"); err == nil {
			return last.PreparedXA(ctx) // XA COMMIT passes the fence (L8)
		}
	}
	return fmt.Errorf("a write still runs, or waits for a replica: %w", err)
}
