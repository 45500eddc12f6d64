package core

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/lockgraph"
	"github.com/zerokeeper/zero/transport/api"
)

// LockStatements reads a flavor's tables of locks. Each query begins after its SELECT.
type LockStatements struct {
	Select   string // begins a query that the server ends after two seconds
	RowWaits string // has the columns wanted (a trx_requested_lock_id) and holder (a trx_id), with the granted locks first
	Metadata string // has the columns ID, type, db, name, mode and pending, and leaves out the locks of GET_LOCK
	// PluginMetadata is Metadata for a server with the plugin metadata_lock_info. It is empty if the flavor has none.
	PluginMetadata string

	// KillIf is a whole statement that kills the session %[1]d if its row of the process list meets the condition %[2]s.
	// It is empty if the flavor has none.
	KillIf string
}

const (
	numUnknownTable = 1109 // in information_schema: the plugin is not installed
	maxLockRows     = " LIMIT 50000"

	// InnoDB's times are in the host's zone.
	transactionsQuery = `trx_id, trx_mysql_thread_id AS ID, trx_state, trx_started, trx_requested_lock_id AS wanted, trx_lock_structs AS locks,
TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(NOW(), @@session.time_zone, 'SYSTEM')) AS age FROM information_schema.INNODB_TRX`

	// queueGap is how long a holder may be without waiters and still count as the same queue, because clients time out and retry.
	queueGap = 8 * time.Second
)

// lockKind returns the Lock constant of package api for what the session waits for, or "".
func (p Locker) lockKind() string {
	switch state := p.waitsFor(); state {
	case rowLock:
		return api.LockRow
	case "Waiting for table level lock", "Waiting for table flush":
		return api.LockTable
	case "Waiting for backup lock", "Waiting for global read lock", "Waiting for commit lock":
		return api.LockGlobal
	default:
		if strings.HasSuffix(state, " metadata lock") {
			return api.LockMetadata
		}
		return ""
	}
}

// LockHolders returns the sessions at the head of the queues for locks. BlocksMS counts from the first call that saw each.
func (o *Roles) LockHolders(ctx context.Context) ([]api.LockHolder, error) {
	return Ask(ctx, o.s, o.s.Queueing, func(ctx context.Context, c *Session) ([]api.LockHolder, error) {
		waits, err := o.anyLockWait(ctx, c)
		if err != nil || !waits {
			return nil, err
		}
		if len(o.s.changing) > 0 { // a fence needs a fresh INNODB_TRX, which each reading postpones
			return nil, errors.New("the locks are not read while the agent changes the server")
		}
		seen, err := o.readLocks(ctx, c)
		if err != nil {
			return nil, err
		}
		var holders []api.LockHolder
		now := time.Now()
		o.queues.forget(now)
		for _, q := range lockgraph.Queues(seen.Snapshot) {
			h, key := seen.describe(q, o.s.Cfg.User), queueKey{thread: q.Holder}
			if !q.Explicit {
				key.began = seen.transactions[q.Holder]["trx_started"]
			}
			h.BlocksMS = o.queues.saw(key, now).Milliseconds()
			holders = append(holders, h)
		}
		return holders, nil
	})
}

// anyLockWait reports whether a statement that has run for a second may wait for a lock. It reads no table of locks.
func (o *Roles) anyLockWait(ctx context.Context, c *Session) (bool, error) {
	slow, err := c.Query(ctx, "look for sessions that wait", o.sql.Locks.Select+"DISTINCT STATE FROM information_schema.PROCESSLIST"+
		" WHERE USER = 'system user' OR TIME >= 1 AND COMMAND NOT IN ('Sleep','Daemon','Binlog Dump','Binlog Dump GTID')"+maxLockRows)
	if err != nil || len(slow) == 0 {
		return false, err
	}
	if slices.ContainsFunc(slow, func(r Record) bool { return Locker{Client: Client{State: r["STATE"]}}.lockKind() != "" }) {
		return true, nil
	}
	return anyRowWait(ctx, c)
}

func anyRowWait(ctx context.Context, c *Session) (bool, error) {
	const counter = "Innodb_row_lock_current_waits"
	status, err := c.Settings(ctx, "count the waits for rows", "SHOW GLOBAL STATUS LIKE '"+counter+"'")
	return status[counter] != "0", err
}

// lockReading is one reading of the tables of locks.
type lockReading struct {
	lockgraph.Snapshot
	lockers      map[uint64]Locker
	transactions map[uint64]Record // by session
}

// readLocks joins the tables itself, because they have no indexes.
func (o *Roles) readLocks(ctx context.Context, c *Session) (*lockReading, error) {
	list := func(what, query string) ([]Record, error) {
		return c.Query(ctx, "list "+what, o.sql.Locks.Select+query+maxLockRows)
	}
	o.s.TransactionsRead()
	transactions, err := list("transactions", transactionsQuery)
	var rowWaits []Record
	if slices.ContainsFunc(transactions, func(r Record) bool { return r["wanted"] != "" }) {
		rowWaits, err = list("the waits for rows", o.sql.Locks.RowWaits)
	}
	o.s.TransactionsRead()
	if err != nil {
		return nil, err
	}
	sessions, err := list("sessions", "ID, USER, HOST, DB, COMMAND, STATE, TIME, LEFT(INFO, 2000) AS INFO FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID()")
	if err != nil {
		return nil, err
	}
	metadata, err := o.listMetadata(ctx, c, "list metadata locks", o.sql.Locks.Metadata, o.sql.Locks.PluginMetadata)
	if err != nil {
		return nil, err
	}
	seen := &lockReading{lockers: map[uint64]Locker{}, transactions: map[uint64]Record{}}
	seen.addTransactions(transactions, rowWaits)
	seen.addSessions(sessions)
	for _, r := range metadata {
		seen.Metadata = append(seen.Metadata, lockgraph.Lock{
			Session: r.Uint("ID"), Object: lockgraph.Object{Type: r["type"], Database: r["db"], Name: r["name"]}, Mode: r["mode"], Pending: r.On("pending"),
		})
	}
	return seen, nil
}

// listMetadata prefers the plugin, because performance_schema is empty while it is off. A MariaDB server may offer neither.
func (o *Roles) listMetadata(ctx context.Context, c *Session, what, query, ofPlugin string) ([]Record, error) {
	if ofPlugin != "" {
		if rows, err := c.Query(ctx, what, o.sql.Locks.Select+ofPlugin+maxLockRows); ErrNumber(err) != numUnknownTable {
			return rows, err
		}
	}
	rows, err := c.Query(ctx, what, o.sql.Locks.Select+query+maxLockRows)
	if ofPlugin != "" && Denied(err) {
		return nil, nil
	}
	return rows, err
}

// Denied reports whether the account may not read a table, or one of its columns.
func Denied(err error) bool {
	const numColumnAccess = 1143
	return ErrNumber(err) == NumTableAccess || ErrNumber(err) == numColumnAccess
}

// addTransactions keeps several sessions under one id, because MariaDB gives the id 0 to all transactions that have not written.
func (seen *lockReading) addTransactions(transactions, rowWaits []Record) {
	holders, waiters := map[string][]uint64{}, map[string][]uint64{}
	for _, r := range transactions {
		id := r.Uint("ID")
		seen.transactions[id] = r
		waiters[r["wanted"]] = append(waiters[r["wanted"]], id)
		if r.Uint("locks") > 0 {
			holders[r["trx_id"]] = append(holders[r["trx_id"]], id)
		}
	}
	for _, r := range rowWaits {
		for _, waiter := range waiters[r["wanted"]] {
			seen.RowWaits = append(seen.RowWaits, lockgraph.RowWait{Waiter: waiter, Holders: holders[r["holder"]]})
		}
	}
	if seen.transactions[0] != nil {
		seen.Sessions = append(seen.Sessions, lockgraph.Session{InTransaction: true})
	}
}

func (seen *lockReading) addSessions(sessions []Record) {
	for _, r := range sessions {
		p := Locker{
			Client: Client{ID: r.Uint("ID"), User: r["USER"], Host: r["HOST"], Command: r["COMMAND"], State: r["STATE"]},
			Age:    time.Duration(r.Uint("TIME")) * time.Second, Trx: seen.transactions[r.Uint("ID")]["trx_state"],
		}
		seen.lockers[p.ID] = p
		seen.Sessions = append(seen.Sessions, lockgraph.Session{
			ID: p.ID, Waits: p.lockKind(), State: p.State, Database: r["DB"], Statement: r["INFO"], Age: p.Age, InTransaction: p.Trx != "",
		})
	}
}

// describe words a queue for the keepers. agent is the agent's account.
func (seen *lockReading) describe(q lockgraph.Queue, agent string) api.LockHolder {
	h := api.LockHolder{
		State: api.HolderUnknown, Guess: q.Guess, Lock: q.Kind, Object: q.Object.String(),
		Waiting: len(q.Waiters), Waiters: q.Waiters[:min(len(q.Waiters), api.MaxLockWaiters)],
		Applier: slices.ContainsFunc(q.Waiters, func(id uint64) bool { return seen.lockers[id].User == "system user" }),
	}
	if q.Unknown {
		return h
	}
	p, transaction := seen.lockers[q.Holder], seen.transactions[q.Holder]
	h.Thread, h.User, h.Client = p.ID, p.User, p.Host
	h.ForMS, h.TransactionMS = p.Age.Milliseconds(), int64(transaction.Uint("age"))*1000
	commits := p.WaitsForAck() || strings.HasSuffix(strings.ToLower(p.State), "commit") // R22: a KILL would confirm it
	switch {
	case p.Command == "Killed", transaction["trx_state"] == "ROLLING BACK":
		h.State = api.HolderEnding
	case q.Holder == 0:
		h.State = api.HolderPrepared
	case commits, p.Internal(), p.User == agent:
		h.State = api.HolderInternal
	case p.Command == "Sleep":
		h.State = api.HolderIdle
	default:
		h.State = api.HolderRunning
	}
	return h
}

// queueKey tells a session's transactions apart, so that a busy row with changing holders is no lasting queue.
type queueKey struct {
	thread uint64
	began  string
}

// queueAges remembers when each queue was seen. A waiter's own time would not do, because it includes the statement's work.
// The question Queueing guards it.
type queueAges map[queueKey]struct{ first, last time.Time }

func (ages queueAges) forget(now time.Time) {
	for key, seen := range ages {
		if now.Sub(seen.last) > queueGap {
			delete(ages, key)
		}
	}
}

// saw returns the queue's age.
func (ages queueAges) saw(key queueKey, now time.Time) time.Duration {
	seen, known := ages[key]
	if !known {
		seen.first = now
	}
	seen.last = now
	ages[key] = seen
	return now.Sub(seen.first)
}
