package mysql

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
	whyOpenTransaction = "open transaction with changes or locks"
	whyWriter          = "may write on a read-only server"
)

// ackState is how a session shows that it waits for a semi-sync acknowledgement.
const ackState = "Waiting for semi-sync ACK"

// client is one session of the server.
type client struct {
	id                  uint64
	user, host, command string
	state               string
	// modified and locked count the rows of its open transaction, if the list was read with transactions.
	modified, locked uint64
}

func (p client) waitsForAck() bool { return strings.HasPrefix(p.state, ackState) }

// internal reports whether the session is a thread of the server or of a replica.
func (p client) internal() bool {
	switch {
	case p.user == "system user", p.user == "event_scheduler", p.user == "unauthenticated user":
		return true
	case strings.HasPrefix(p.command, "Binlog Dump"), strings.HasPrefix(p.command, "Slave_"),
		p.command == "Daemon", p.command == "Register Slave":
		return true
	}
	return false
}

const (
	clientsQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE FROM information_schema.PROCESSLIST p
WHERE p.ID <> CONNECTION_ID()`
	// Check transactionsFresh before running this query.
	clientsWithTrxQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, t.trx_rows_modified AS modified, t.trx_rows_locked AS locked
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
WHERE p.ID <> CONNECTION_ID()`
)

// transactionCache covers the server's cache of INNODB_TRX. The server refreshes the table only after 100 ms without
// any reader, so a polling loop never sees a change.
const transactionCache = 110 * time.Millisecond

// transactionsFresh returns the time until INNODB_TRX can refresh, judged by this agent's readings.
func (s *Server) transactionsFresh() time.Duration {
	last := s.trxRead.Load()
	if last == nil {
		return 0
	}
	return transactionCache - time.Since(*last)
}

// transactionsRead notes a reading of INNODB_TRX.
func (s *Server) transactionsRead() {
	now := time.Now()
	s.trxRead.Store(&now)
}

// clients lists the sessions, all but this one.
func (c *session) clients(ctx context.Context, query string) ([]client, error) {
	list, err := c.query(ctx, "list sessions", query)
	if err != nil {
		return nil, err
	}
	out := make([]client, len(list))
	for i, r := range list {
		out[i] = client{
			id: r.uint("ID"), user: r["USER"], host: r["HOST"], command: r["COMMAND"], state: r["STATE"],
			modified: r.uint("modified"), locked: r.uint("locked"),
		}
	}
	return out, nil
}

// victims picks the sessions that could still write, or whose locks would stand
// in the way of replication. own is the agent's user, whose sessions are spared.
func victims(clients []client, own string, w *writers) (list []Killed) {
	for _, p := range clients {
		if p.user == own || p.internal() || p.waitsForAck() || p.command == "Killed" {
			continue
		}
		why := ""
		switch {
		case w.canWrite(p.user):
			why = whyWriter
		case p.modified > 0 || p.locked > 0:
			why = whyOpenTransaction
		default:
			continue
		}
		list = append(list, Killed{ID: p.id, User: p.user, Host: p.host, Why: why})
	}
	return list
}

func hasWriter(list []Killed) bool {
	return slices.ContainsFunc(list, func(k Killed) bool { return k.Why == whyWriter })
}

// waitingForAck returns ErrWaitingForAck if a client waits for an acknowledgement. Replication threads do not count.
func waitingForAck(clients []client) error {
	for _, p := range clients {
		if p.waitsForAck() && !p.internal() {
			return fmt.Errorf("%w: session %d of %s from %s", ErrWaitingForAck, p.id, p.user, p.host)
		}
	}
	return nil
}

// kill ends the sessions that still exist.
func (c *session) kill(ctx context.Context, list []Killed) error {
	for _, k := range list {
		err := c.exec(ctx, fmt.Sprintf("kill session %d of %s", k.ID, k.User), "KILL CONNECTION "+strconv.FormatUint(k.ID, 10))
		if err != nil && errNumber(err) != errUnknownThread {
			return err
		}
	}
	return nil
}

// awaitGone waits until the sessions are gone. A killed session stays until its rollback ends.
func (c *session) awaitGone(ctx context.Context, list []Killed) error {
	if len(list) == 0 {
		return nil
	}
	pauses := wait.Backoff{Min: time.Millisecond, Max: 20 * time.Millisecond}
	for {
		now, err := c.clients(ctx, clientsQuery)
		if err != nil {
			return err
		}
		left := slices.IndexFunc(now, func(p client) bool {
			return slices.ContainsFunc(list, func(k Killed) bool { return k.ID == p.id })
		})
		if left < 0 {
			return nil
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			p := now[left]
			return fmt.Errorf("session %d of %s was killed and is still there (%s): %w", p.id, p.user, p.state, ctx.Err())
		}
	}
}

// preparedXA returns ErrPreparedXA if prepared XA transactions exist. They outlive their sessions, hold locks, and can
// commit at any time.
func (c *session) preparedXA(ctx context.Context) error {
	list, err := c.query(ctx, "xa recover", "XA RECOVER")
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return fmt.Errorf("%w: %d of them: commit or roll them back", ErrPreparedXA, len(list))
	}
	return nil
}

// enabledEvents names the events that the scheduler would run.
func (c *session) enabledEvents(ctx context.Context) ([]string, error) {
	list, err := c.query(ctx, "list events", "SELECT db, name FROM mysql.event WHERE status='ENABLED' ORDER BY db, name")
	if err != nil {
		return nil, err
	}
	names := make([]string, len(list))
	for i, r := range list {
		names[i] = r["db"] + "." + r["name"]
	}
	return names, nil
}

// timedOut reports whether a statement hit a timeout of the server or the context.
func timedOut(err error) bool {
	switch errNumber(err) {
	case errStatementTime, errLockWaitTimeout:
		return true
	}
	return errors.Is(err, context.DeadlineExceeded)
}
