package core

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Killed is a session that was killed, for the record.
type Killed struct {
	ID   uint64 `json:"id"`
	User string `json:"user"`
	Host string `json:"host"`
	Why  string `json:"why"`
}

// Reasons of Killed.
const (
	WhyOpenTransaction = "open transaction with changes or locks"
	WhyWriter          = "may write on a read-only server"
)

// AckState is how a session shows that it waits for a semi-sync acknowledgement.
const AckState = "Waiting for semi-sync ACK"

// Client is one session of the server.
type Client struct {
	ID                  uint64
	User, Host, Command string
	State               string
	// Modified and locked count the rows of its open transaction, if the list was read with transactions.
	Modified, Locked uint64
}

func (p Client) WaitsForAck() bool { return strings.HasPrefix(p.State, AckState) }

// Internal reports whether the session is a thread of the server or of a replica.
func (p Client) Internal() bool {
	switch {
	case p.User == "system user", p.User == "event_scheduler", p.User == "unauthenticated user":
		return true
	case strings.HasPrefix(p.Command, "Binlog Dump"), strings.HasPrefix(p.Command, "Slave_"),
		p.Command == "Daemon", p.Command == "Register Slave":
		return true
	}
	return false
}

const (
	ClientsQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE FROM information_schema.PROCESSLIST p
WHERE p.ID <> CONNECTION_ID()`
	// Check transactionsFresh before running this query.
	ClientsWithTrxQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, t.trx_rows_modified AS modified, t.trx_rows_locked AS locked
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
WHERE p.ID <> CONNECTION_ID()`
)

// TransactionCache covers the server's cache of INNODB_TRX. The server refreshes the table only after 100 ms without
// any reader, so a polling loop never sees a change.
const TransactionCache = 110 * time.Millisecond

// TransactionsFresh returns the time until INNODB_TRX can refresh, judged by this agent's readings.
func (s *Server) TransactionsFresh() time.Duration {
	last := s.trxRead.Load()
	if last == nil {
		return 0
	}
	return TransactionCache - time.Since(*last)
}

// TransactionsRead notes a reading of INNODB_TRX.
func (s *Server) TransactionsRead() {
	now := time.Now()
	s.trxRead.Store(&now)
}

// Clients lists the sessions, all but this one.
func (c *Session) Clients(ctx context.Context, query string) ([]Client, error) {
	list, err := c.Query(ctx, "list sessions", query)
	if err != nil {
		return nil, err
	}
	out := make([]Client, len(list))
	for i, r := range list {
		out[i] = Client{
			ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"], Command: r["COMMAND"], State: r["STATE"],
			Modified: r.Uint("modified"), Locked: r.Uint("locked"),
		}
	}
	return out, nil
}

// WaitingForAck returns ErrWaitingForAck if a client waits for an acknowledgement. Replication threads do not count.
func WaitingForAck(clients []Client) error {
	for _, p := range clients {
		if p.WaitsForAck() && !p.Internal() {
			return fmt.Errorf("%w: session %d of %s from %s", ErrWaitingForAck, p.ID, p.User, p.Host)
		}
	}
	return nil
}

// Kill ends the sessions that still exist.
func (c *Session) Kill(ctx context.Context, list []Killed) error {
	for _, k := range list {
		err := c.Exec(ctx, fmt.Sprintf("kill session %d of %s", k.ID, k.User), "KILL CONNECTION "+strconv.FormatUint(k.ID, 10))
		if err != nil && ErrNumber(err) != NumUnknownThread {
			return err
		}
	}
	return nil
}

// AwaitGone waits until the sessions are gone. A killed session stays until its rollback ends.
func (c *Session) AwaitGone(ctx context.Context, list []Killed) error {
	if len(list) == 0 {
		return nil
	}
	pauses := wait.Backoff{Min: time.Millisecond, Max: 20 * time.Millisecond}
	for {
		now, err := c.Clients(ctx, ClientsQuery)
		if err != nil {
			return err
		}
		left := slices.IndexFunc(now, func(p Client) bool {
			return slices.ContainsFunc(list, func(k Killed) bool { return k.ID == p.ID })
		})
		if left < 0 {
			return nil
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			p := now[left]
			return fmt.Errorf("session %d of %s was killed and is still there (%s): %w", p.ID, p.User, p.State, ctx.Err())
		}
	}
}

// PreparedXA returns ErrPreparedXA if prepared XA transactions exist. They outlive their sessions, hold locks, and can
// commit at any time.
func (c *Session) PreparedXA(ctx context.Context) error {
	list, err := c.Query(ctx, "xa recover", "XA RECOVER")
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return fmt.Errorf("%w: %d of them: commit or roll them back", ErrPreparedXA, len(list))
	}
	return nil
}

// TimedOut reports whether a statement hit a timeout of the server or the context.
func TimedOut(err error) bool {
	switch ErrNumber(err) {
	case NumStatementTime, NumLockWaitTimeout:
		return true
	}
	return errors.Is(err, context.DeadlineExceeded)
}
