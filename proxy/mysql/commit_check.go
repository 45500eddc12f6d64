package mysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/gtid"
)

// A MySQL server that shuts down stops waiting for a replica that it lacks, and answers OK. It turns its semi-sync status off first, and
// only a replica that has caught up turns the status on again. The proxy therefore relays the OK of a commit only after a later question
// has found the status on. The question would overwrite a session's ROW_COUNT() and warnings, so a connection of its own asks it.

const (
	// ownExecuted is the part of gtid_executed that has the server's UUID, or that UUID alone. A commit enters the set only when
	// its wait for a replica is over. The other parts can be long, and gtid_purged can add to them what no replica gets.
	ownExecuted = "CONCAT(@@server_uuid,SUBSTRING_INDEX(SUBSTRING_INDEX(CONCAT(',',@@global.gtid_executed),@@server_uuid,-1),',',1))"

	semiSyncQuery = "SELECT VARIABLE_NAME,VARIABLE_VALUE," + ownExecuted + " FROM performance_schema.session_status " +
		"WHERE VARIABLE_NAME IN ('Rpl_semi_sync_master_status','Rpl_semi_sync_source_status') LIMIT 1"
	uptimeQuery = "SELECT VARIABLE_VALUE," + ownExecuted + " FROM performance_schema.session_status WHERE VARIABLE_NAME='Uptime' LIMIT 1"

	// checkerLinger is how long a commitChecker keeps its connection without any session on its server.
	checkerLinger = 10 * time.Second
)

var (
	errUnconfirmed = errors.New("the server may be shutting down, and a replica may lack the commit")
	errNoRow       = errors.New("the server has no semi-sync plugin")
	errRestarted   = errors.New("the server may have restarted since the statement was sent")
)

// commitChecker asks one MySQL server whether its OKs still mean that a replica has the commit. All sessions on that server share it.
type commitChecker struct {
	srv     *Server
	address string

	mu     sync.Mutex
	next   *question // not yet sent; nil: nobody waits for one
	asking bool      // a goroutine runs answer, and owns the fields below
	used   time.Time
	sound  bool // the latest question has succeeded, and its connection was kept

	conn         *backend.Conn // nil: none open
	since        time.Time     // the mysqld process behind conn has run at least since then
	executed     gtid.Set      // from the latest answer
	enabledQuery string        // set while the status is off, so that one round trip asks both
}

// question is one run of semiSyncQuery. Its answer serves all sessions whose commit had finished before it was sent.
type question struct {
	user      User // whose account opens a connection, if there is none
	committed bool // a commit waits for the answer, so that connection may take from the server's reserve
	done      chan struct{}

	err      error
	since    time.Time // the process that answered has run at least since then
	executed gtid.Set  // see ownExecuted
}

// commitCheckerOf returns the commitChecker of a server.
func (srv *Server) commitCheckerOf(address string) *commitChecker {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	w := srv.commitCheckers[address]
	if w == nil {
		w = &commitChecker{srv: srv, address: address}
		srv.commitCheckers[address] = w
	}
	return w
}

// join returns a question that is sent after this call.
func (w *commitChecker) join(user User, committed bool) *question {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == nil {
		w.next = &question{user: user, done: make(chan struct{})}
	}
	w.next.committed = w.next.committed || committed
	if !w.asking {
		w.asking = true
		w.srv.wg.Go(w.answer)
	}
	return w.next
}

// connected reports whether the checker has a connection that the server has not closed, and keeps it for another checkerLinger.
func (w *commitChecker) connected() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.used = time.Now()
	w.sound = w.sound && (w.asking || link.Quiet(w.conn.Net))
	return w.sound
}

// answer sends one question after the other, until nobody waits.
func (w *commitChecker) answer() {
	for {
		w.mu.Lock()
		q := w.next
		w.next, w.asking, w.used = nil, q != nil, time.Now()
		w.mu.Unlock()
		if q == nil {
			return
		}
		w.executed = gtid.Unknown(errNoRow)
		q.err = w.ask(q)
		q.since, q.executed = w.since, w.executed
		w.mu.Lock()
		w.sound = q.err == nil
		w.mu.Unlock()
		close(q.done)
	}
}

// ask returns nil if the server had not given up a wait for a replica because of a shutdown.
func (w *commitChecker) ask(q *question) error {
	if w.conn != nil {
		if gaveUp, err := w.gaveUp(); err != nil {
			w.hangUp()
		} else if !gaveUp {
			return nil
		}
	}
	return w.connect(q) // a server accepts no login from the first moment of its shutdown
}

// gaveUp reports whether semi-sync is enabled and yet off. A shutdown causes that, and so does a timeout.
func (w *commitChecker) gaveUp() (bool, error) {
	var status, enabled [][]byte
	batch, asked := w.conn.NewBatch(), w.enabledQuery
	batch.Query(semiSyncQuery, 3, func(rows [][][]byte, refusal error) error {
		if len(rows) > 0 {
			status, w.executed = rows[0], readExecuted(string(rows[0][2]))
		}
		return refusal
	})
	if asked != "" {
		batch.Query(asked, 1, func(rows [][][]byte, refusal error) (err error) {
			enabled, err = backend.OnlyRow(rows, refusal)
			return err
		})
	}
	w.enabledQuery = ""
	err := during(w.srv.ctx, w.conn, func() error { return batch.Run(w.srv.cfg.ReadTimeout) })
	if err != nil || status == nil || string(status[1]) == "ON" {
		return false, err // a server without the plugin has no row
	}
	w.enabledQuery = "SELECT @@global.rpl_semi_sync_source_enabled LIMIT 1"
	if strings.Contains(string(status[0]), "master") {
		w.enabledQuery = "SELECT @@global.rpl_semi_sync_master_enabled LIMIT 1"
	}
	if asked != w.enabledQuery {
		enabled, err = w.query(w.conn, w.enabledQuery, 1)
	}
	return enabled == nil || string(enabled[0]) != "0", err
}

// readExecuted reads the value of ownExecuted.
func readExecuted(text string) gtid.Set {
	if !strings.Contains(text, ":") {
		return gtid.Set{}
	}
	set, err := gtid.Parse(text)
	if err != nil {
		return gtid.Unknown(err)
	}
	return set
}

// connect replaces the connection by a new one.
func (w *commitChecker) connect(q *question) error {
	b, err := w.logIn(q)
	if err != nil {
		return err
	}
	row, err := w.query(b, uptimeQuery, 2)
	if err != nil {
		b.Close()
		return err
	}
	w.hangUp()
	w.conn, w.since = b, time.Now()
	if row != nil {
		w.executed = readExecuted(string(row[1]))
		if seconds, err := strconv.ParseUint(string(row[0]), 10, 32); err == nil && seconds > 0 {
			w.since = w.since.Add(-time.Duration(seconds-1) * time.Second) // the server counts whole seconds
		}
	}
	return nil
}

func (w *commitChecker) logIn(q *question) (*backend.Conn, error) {
	srv, server := w.srv, gate.Primary{Address: w.address}
	user := q.user
	if user.pass != nil { // its password may have changed, and its limits are the client's
		user = srv.probeUser(user.HostGroup)
	}
	if q.committed {
		return srv.logInAs(srv.ctx, server, user, srv.loginParams)
	}
	return srv.openAs(srv.ctx, server, user, reserve.Commit, srv.loginParams)
}

// query returns the first row of an answer, or nil. It ends with the Server.
func (w *commitChecker) query(b *backend.Conn, text string, columns int) ([][]byte, error) {
	defer context.AfterFunc(w.srv.ctx, func() { _ = b.Net.Close() })()
	rows, err := b.Query(text, columns, w.srv.cfg.ReadTimeout)
	if err != nil {
		return nil, fmt.Errorf("ask %s for its status: %w", w.address, err)
	}
	if len(rows) == 0 {
		return nil, nil
	}
	return rows[0], nil
}

func (w *commitChecker) hangUp() {
	if w.conn != nil {
		w.conn.Quit()
		w.conn.Close()
		w.conn = nil
	}
}

// closeIdleCheckers closes the connections of the checkers that were not used for linger, unless a session is on their server.
func (srv *Server) closeIdleCheckers(needed map[string]bool, linger time.Duration) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for _, w := range srv.commitCheckers {
		w.mu.Lock()
		if !w.asking && !needed[w.address] && time.Since(w.used) >= linger {
			w.hangUp()
			w.sound = false
		}
		w.mu.Unlock()
	}
}

// startCommitChecks makes sure that the server of a new connection can be asked about commits. If the server has no room for
// the checker's connection, a statement thus waits before it is sent, and does not end with "outcome unknown".
func (srv *Server) startCommitChecks(ctx context.Context, b *backend.Conn, user User) error {
	b.ChecksCommits = true
	if b.Expired {
		return nil // this account can ask nothing yet
	}
	checker := srv.commitCheckerOf(b.Primary.Address)
	if checker.connected() {
		return nil
	}
	q := checker.join(user, false)
	select {
	case <-q.done:
		return q.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// confirm checks the packet that ends a result. It returns an error if that packet may acknowledge a commit whose wait for a
// replica was cut short by a shutdown.
func (s *session) confirm(b *backend.Conn, x *exchange, ok packet.OK, rows bool) error {
	if !b.ChecksCommits || !s.wrote || x.Info == sqltext.InfoSession || !x.mayHaveEnded(ok, rows) {
		return nil
	}
	q := s.srv.commitCheckerOf(b.Primary.Address).join(s.user, true)
	look := time.NewTicker(answerGrace)
	defer look.Stop()
	for {
		select {
		case <-q.done:
			err := q.err
			if err == nil && q.since.After(x.sentAt) {
				err = errRestarted
			}
			if err == nil {
				x.executed = &q.executed
				return nil
			}
			s.srv.warn("withholding the OK of a commit: its client gets \"outcome unknown\", unless a marker decides", "address", b.Primary.Address, "error", err)
			return fmt.Errorf("%w: %v", errUnconfirmed, err) // not wrapped: a refusal is not the answer to the client's command
		case <-look.C:
			s.ctl.mu.Lock()
			aborted := s.ctl.abortedBy != nil || s.ctl.stop.immediate()
			s.ctl.mu.Unlock()
			if aborted {
				return errUnconfirmed
			}
		}
	}
}

// mayHaveEnded reports whether a transaction may have ended before the result that ends with ok. An open transaction proves the
// opposite only after one plain statement, because BEGIN, COMMIT AND CHAIN and routines end one transaction and open the next.
func (x *exchange) mayHaveEnded(ok packet.OK, rows bool) bool {
	info := x.Info
	plain := info.Count == 1 && !info.Opaque && (rows || info.Class == sqltext.ClassDML || info.Class == sqltext.ClassRead)
	return !plain || ok.Status&packet.StatusInTrans == 0
}
