package bank

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"
)

const (
	accounts = 4
	opening  = 1000 // the first balance of each account
	// patience bounds a teller's operation, and each wait of a test.
	patience = 90 * time.Second

	codeOutcomeUnknown = 1180
)

// schema has no unique key on op, because that would refuse a doubled write.
var schema = []string{
	"CREATE TABLE %s.accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL, visits BIGINT NOT NULL DEFAULT 0)",
	"CREATE TABLE %s.ledger (id BIGINT AUTO_INCREMENT PRIMARY KEY, op BIGINT NOT NULL)",
	"CREATE TABLE %s.entries (op BIGINT NOT NULL, ledger BIGINT NOT NULL, account INT NOT NULL, amount BIGINT NOT NULL)",
	fmt.Sprintf("INSERT INTO %%s.accounts (id, balance) VALUES (0, %[1]d), (1, %[1]d), (2, %[1]d), (3, %[1]d)", opening),
}

// branch is one database, and what its tellers were told.
type branch struct {
	name string

	mu      sync.Mutex
	last    int64
	history []op
}

func (b *branch) number() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	return b.last
}

func (b *branch) record(o op) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = append(b.history, o)
}

// point is where a test may stop a teller.
type point int

const (
	midway       point = iota // in a transaction, after its first answers
	beforeCommit              // before COMMIT, or before a single write
)

// teller is one client connection. After an error it connects anew.
type teller struct {
	branch   *branch
	db       *sql.DB
	prepared bool // statements with arguments are prepared on the server, once for each connection
	implicit bool // transactions begin with autocommit=0, as Django's do
	random   *rand.Rand

	conn       *sql.Conn
	statements map[string]*sql.Stmt
}

func (t *teller) hangUp() {
	if t.conn != nil {
		_ = t.conn.Raw(func(any) error { return driver.ErrBadConn }) // returns that error, and closes the connection
		t.conn = nil
	}
}

// do runs one operation and records it. at may be nil. If it returns an error, the teller disconnects there.
func (t *teller) do(ctx context.Context, k kind, at func(point) error) op {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	a := &attempt{teller: t, ctx: ctx, at: at, op: op{number: t.branch.number(), kind: k}}
	if t.conn == nil {
		t.conn, a.err = t.db.Conn(ctx)
		t.statements = map[string]*sql.Stmt{}
	}
	a.run()
	refusal, answered := errors.AsType[*mysql.MySQLError](a.err)
	switch {
	case a.err == nil:
		a.told = confirmed
	case answered && refusal.Number == codeOutcomeUnknown, !answered && a.committing:
		a.told = unknown
	default:
		a.told = rolledBack
	}
	t.branch.record(a.op)
	if a.err != nil {
		t.hangUp()
	}
	return a.op
}

// attempt is an operation under way. After the first error its methods do nothing.
type attempt struct {
	*teller
	op
	ctx        context.Context
	at         func(point) error
	committing bool
}

func (a *attempt) run() {
	switch a.kind {
	case transfer:
		a.move()
		a.commit("COMMIT")
	case cancelled:
		a.move()
		a.exec("ROLLBACK")
	case audit:
		a.begin()
		for id := range accounts {
			a.total += a.value("SELECT balance FROM accounts WHERE id = ?", id)
			if id == 0 {
				a.reach(midway)
			}
		}
		a.exec("COMMIT")
	case note:
		a.id, a.rows = a.single("INSERT INTO ledger (op) VALUES (?), (?)", a.number, a.number)
	case stamp:
		a.id, a.rows = a.single("INSERT INTO entries VALUES (?, 0, 0, 0)", a.number)
	case visit:
		a.id, a.rows = a.single("UPDATE accounts SET visits = visits + 1 WHERE id < ?", shapes[visit].rows)
	}
}

// move locks its accounts in ascending order, so that tellers do not deadlock.
func (a *attempt) move() {
	from := a.random.IntN(accounts - 1)
	if a.at != nil {
		from = 0 // the account that an audit reads first
	}
	to, amount := from+1+a.random.IntN(accounts-1-from), 1+a.random.Int64N(99)
	const read, write = "SELECT balance FROM accounts WHERE id = ? FOR UPDATE", "UPDATE accounts SET balance = ? WHERE id = ?"
	a.begin()
	fromBalance, toBalance := a.value(read, from), a.value(read, to)
	a.exec(write, fromBalance-amount, from)
	a.id, a.rows = a.exec("INSERT INTO ledger (op) VALUES (?)", a.number)
	a.reach(midway)
	a.exec(write, toBalance+amount, to)
	a.exec("INSERT INTO entries VALUES (?, LAST_INSERT_ID(), ?, ?)", a.number, from, -amount)
	a.exec("INSERT INTO entries VALUES (?, ?, ?, ?)", a.number, a.id, to, amount)
}

func (a *attempt) begin() {
	if a.implicit {
		a.exec("SET autocommit = 0")
	} else {
		a.exec("BEGIN")
	}
}

func (a *attempt) single(query string, args ...any) (id, rows int64) {
	if a.implicit {
		a.exec("SET autocommit = 1")
	}
	return a.commit(query, args...)
}

func (a *attempt) commit(query string, args ...any) (id, rows int64) {
	a.statement(query)
	a.reach(beforeCommit)
	a.committing = a.err == nil
	return a.exec(query, args...)
}

func (a *attempt) reach(p point) {
	if a.err == nil && a.at != nil {
		a.err = a.at(p)
	}
}

// statement returns nil for a query that is sent as text.
func (a *attempt) statement(query string) *sql.Stmt {
	if a.err == nil && a.prepared && strings.Contains(query, "?") && a.statements[query] == nil {
		a.statements[query], a.err = a.conn.PrepareContext(a.ctx, query)
	}
	return a.statements[query]
}

func (a *attempt) exec(query string, args ...any) (id, rows int64) {
	var result sql.Result
	switch statement := a.statement(query); {
	case a.err != nil:
	case statement != nil:
		result, a.err = statement.ExecContext(a.ctx, args...)
	default:
		result, a.err = a.conn.ExecContext(a.ctx, query, args...)
	}
	if a.err == nil {
		id, a.err = result.LastInsertId()
	}
	if a.err == nil {
		rows, a.err = result.RowsAffected()
	}
	return id, rows
}

func (a *attempt) value(query string, args ...any) (n int64) {
	switch statement := a.statement(query); {
	case a.err != nil:
	case statement != nil:
		a.err = statement.QueryRowContext(a.ctx, args...).Scan(&n)
	default:
		a.err = a.conn.QueryRowContext(a.ctx, query, args...).Scan(&n)
	}
	return n
}
