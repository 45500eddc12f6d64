package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/wait"
)

// On MariaDB a KILL ends a commit's wait for a replica's acknowledgement. The server then answers OK
// to every session of that commit group. This file keeps KILLs away from commits.

const (
	commitPatience = 200 * time.Millisecond // how long a KILL waits for a commit to end
	commitPoll     = 5 * time.Millisecond
	planColumns    = 10 // of SHOW EXPLAIN
	unknownThread  = 0  // no session of a server has this id
)

// commitQuery reads a thread's state and the progress of semi-sync. The state is NULL if the account
// sees no such thread. The casts keep the session's character set out of the answer.
const commitQuery = `SELECT CAST((SELECT COALESCE(STATE,'') FROM information_schema.PROCESSLIST WHERE ID=%d) AS BINARY),
CAST(MAX(IF(VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_STATUS',VARIABLE_VALUE,NULL)) AS BINARY),
CAST(MAX(IF(VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS',VARIABLE_VALUE,NULL)) AS BINARY),
CAST(MAX(IF(VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_YES_TX',VARIABLE_VALUE,NULL)) AS BINARY)
FROM information_schema.GLOBAL_STATUS LIMIT 1`

var (
	errCommitting = packet.Errorf(packet.CodeUnknownError, packet.StateGeneral,
		"KILL was not sent: the statement is committing and can no longer be cancelled; it ends when a replica acknowledges it")
	errCommitsWait = packet.Errorf(packet.CodeUnknownError, packet.StateGeneral,
		"KILL was not sent: commits wait for a replica, and it might hit one of them; send KILL alone, with the id of a connection in your process list")
	errCommitHit = errors.New("a KILL reached the statement, so a replica may lack its commit")

	killWord = regexp.MustCompile(`(?i)\bKILL\b`)
)

// committing reports whether a thread in this state waits for an acknowledgement, or is queued to
// do so. A queued thread may become the leader of its group, and remembers a KILL until then.
func committing(state string) bool {
	switch state {
	case "Commit", "Commit implicit", "Writing to binlog", "Query end":
		return true
	}
	return strings.HasPrefix(state, "Waiting for semi-sync")
}

// awaitKillable returns no error once a KILL of thread would end no commit's wait. If the account
// does not see the thread, no commit of the server may be stalled.
func awaitKillable(ctx context.Context, b *backend.Conn, thread uint32, timeout time.Duration) (seen bool, _ error) {
	if !b.MariaDB {
		return false, nil
	}
	giveUp := time.Now().Add(commitPatience)
	for before := ""; ; {
		if err := b.ReadWithin(timeout); err != nil {
			return false, err
		}
		if err := b.Write(packet.AppendQuery(nil, b.Caps, fmt.Sprintf(commitQuery, thread))); err != nil {
			return false, err
		}
		_, row, err := b.ReadSingleRow()
		if e := (*packet.Error)(nil); errors.As(err, &e) {
			return false, packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "KILL was not sent: the server does not say whether a commit waits: %v", e)
		} else if err != nil {
			return false, err
		}
		seen, on, waiting, acknowledged := row[0] != nil, string(row[1]) == "ON", string(row[2]) != "0", string(row[3])
		var refusal error
		switch {
		case on && seen && committing(string(row[0])):
			refusal = errCommitting
		case on && !seen && waiting && (before == "" || before == acknowledged):
			refusal = errCommitsWait
		}
		if refusal == errCommitsWait && before == "" && thread != unknownThread {
			if absent, err := threadAbsent(b, thread, timeout); absent || err != nil {
				return false, err
			}
		}
		if refusal == nil || time.Now().After(giveUp) {
			return seen, refusal
		}
		before = acknowledged
		if !wait.Sleep(ctx, commitPoll) {
			return seen, refusal
		}
	}
}

// threadAbsent reports whether a thread that the account does not see is known not to exist, as after its client has left.
// For another account's thread, SHOW EXPLAIN is refused with a different error.
func threadAbsent(b *backend.Conn, thread uint32, timeout time.Duration) (bool, error) {
	if err := b.ReadWithin(timeout); err != nil {
		return false, err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, fmt.Sprint("SHOW EXPLAIN FOR ", thread))); err != nil {
		return false, err
	}
	_, _, err := b.ReadRows(planColumns)
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return e.Code == packet.CodeNoSuchThread, nil
	}
	return false, err
}

// killedThread reports whether the command may run a KILL on the server, and of which thread.
func (s *session) killedThread(x *exchange) (thread uint32, kills bool) {
	switch {
	case x.Cmd.Code() == packet.ComProcessKill && len(x.Cmd.Data) >= 5:
		return binary.LittleEndian.Uint32(x.Cmd.Data[1:5]), true
	case x.Info.Kill != nil:
		return uint32(x.Info.Kill.ID), !x.Info.Kill.Self // a thread that runs a KILL is not committing
	case x.Info.Kills:
		return unknownThread, true
	}
	hides := x.Info.Opaque && x.Info.Dynamic // EXECUTE, or a compound statement
	if !hides && x.Info.Effects == nil {
		return unknownThread, false
	}
	text := x.Cmd.Body()
	if x.Stmt != nil {
		text = x.Stmt.Text
	}
	named := killWord.Match(text)
	s.storedKill = s.storedKill || named && x.Info.Effects != nil
	return unknownThread, hides && (named || s.storedKill)
}

// performSparingCommits is perform, except that it refuses a KILL that might end a commit's wait.
func (s *session) performSparingCommits(ctx context.Context, b *backend.Conn, x *exchange) error {
	thread, kills := s.killedThread(x)
	if !kills {
		return s.perform(b, x)
	}
	seen, err := awaitKillable(ctx, b, thread, s.srv.cfg.ReadTimeout)
	if err != nil {
		return err
	}
	if seen {
		if target := s.srv.sessionOn(b.Primary.Address, thread); target != nil {
			done := target.ctl.kills.begin()
			defer func() { done(x.sent && x.Err == nil) }()
		}
	}
	return s.perform(b, x)
}

// sessionOn returns the session that uses a server's thread, or nil.
func (srv *Server) sessionOn(address string, thread uint32) *session {
	for _, s := range srv.all() {
		s.ctl.mu.Lock()
		b := s.ctl.backend
		uses := b != nil && b.ThreadID == thread && b.Primary.Address == address
		if uses {
			b.Private = true // the KILL must not reach the connection's next owner
		}
		s.ctl.mu.Unlock()
		if uses {
			return s
		}
	}
	return nil
}

// killWatch tells a session about KILLs of its server thread. A statement can enter its commit
// between awaitKillable and the KILL, and the server's OK then proves no acknowledgement.
type killWatch struct {
	underway sync.RWMutex // shared by the KILLs that the server has not answered yet
	hit      atomic.Bool
}

// begin announces a KILL. The caller must call done, with false only if the KILL had no effect.
func (w *killWatch) begin() (done func(delivered bool)) {
	w.underway.RLock()
	return func(delivered bool) {
		if delivered {
			w.hit.Store(true)
		}
		w.underway.RUnlock()
	}
}

// take waits for the KILLs underway, and reports whether one was delivered since the last call.
func (w *killWatch) take() bool {
	w.underway.Lock()
	defer w.underway.Unlock()
	return w.hit.Swap(false)
}

// mayCommit reports whether the command may commit a write. It is false for a KILL by id, so two
// sessions that kill each other never wait for each other's killWatch.
func (x *exchange) mayCommit() bool {
	return x.Info.Kill == nil && (x.Info.Class >= sqltext.ClassDML || x.InTx && x.EndsTransaction())
}

// mayHaveCommitted reports whether the result that ends with ok may stand for a commit.
func (x *exchange) mayHaveCommitted(ok packet.OK) bool {
	uncommitted := x.Info.Class == sqltext.ClassDML && x.Info.Count == 1 && ok.Status&packet.StatusInTrans != 0
	return x.mayCommit() && !uncommitted
}
