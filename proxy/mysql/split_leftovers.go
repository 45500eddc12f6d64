package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
)

// A read leaves FOUND_ROWS(), ROW_COUNT() and its warnings on a connection that other sessions use next. Few clients ask
// for them. For those that do, the proxy first brings the primary's connection into the same state.

// lastRead is the session's latest read, if a replica has served it.
type lastRead struct {
	pending bool // the primary's connection lacks the read's counts and warnings
	latest  bool // no statement has followed
	rows    uint64
	// again is the command, if only running it restores what it left: it had warnings, or skipped rows.
	// After an error it is a SIGNAL of that error.
	again []byte
	stmt  *prepared.Stmt // of again; nil for a query
	scope prepared.Scope // of again
}

// servedByReplica is afterAnswer for a read on a replica. y is the exchange that ran there.
func (s *session) servedByReplica(x, y *exchange, read sqltext.Read, rows uint64) {
	last := lastRead{pending: true, latest: true, rows: rows}
	if y.Err == nil && (y.Last.Warnings > 0 || read.Skips || rows > state.MaxFoundRows) {
		last.again, last.stmt, last.scope = slices.Clone(x.Cmd.Data), y.Stmt, s.replicaSettings().Scope
	}
	if e := y.Err; e != nil && state.NameLike(e.State) { // for SHOW ERRORS
		signal := fmt.Sprintf("SIGNAL SQLSTATE '%s' SET MYSQL_ERRNO=%d,MESSAGE_TEXT=X'%x'", e.State, e.Code, e.Message)
		last.again, last.scope = packet.AppendQuery(nil, s.client.Caps, signal)[packet.HeaderSize:], s.replicaSettings().Scope
	}
	y.Stmt, y.body, y.diverted, y.sink = x.Stmt, nil, false, nil
	*x, s.splitting.lastRead = *y, last
	s.state.RecordReplicaRead(&x.Statement)
	s.borrower.counting = false
	s.srv.stats.queries.Add(1)
	if x.Err != nil {
		s.srv.stats.errors.Add(1)
	}
}

// restoreLastRead runs before each command that goes to the primary. If the command asks about a read that a replica has
// served, the primary first runs a statement that leaves the same values.
func (s *session) restoreLastRead(ctx context.Context, x *exchange, text []byte) error {
	last := s.splitting.lastRead
	if !last.pending || text == nil && x.Cmd.Code() != packet.ComInitDB {
		return nil
	}
	s.splitting.lastRead = lastRead{}
	asks := x.Info.Reads&sqltext.LeftCounts != 0 && (last.latest || !x.Info.Counts.ReadsRowCount)
	// MariaDB keeps older warnings until a statement uses a table. MySQL has none left, and would warn of the counting query.
	warnings := x.Info.Reads&sqltext.LeftWarnings != 0 && last.latest && (last.again != nil || s.group.Flavor != api.FlavorMySQL)
	if !asks && !warnings {
		if x.Info.Unseen != "" && last.latest { // a routine may read the counts
			s.state.SaveReadCounts(last.rows)
		}
		if x.Info.Counts.FoundRows == sqltext.FoundKept && x.Info.Class < sqltext.ClassDML { // after a write, the read could find other rows
			last.latest = false
			s.splitting.lastRead = last
		}
		return nil
	}
	y := newExchange(&frontend.Command{Complete: true, Caps: s.client.Caps}, sqltext.InfoRead, answerResults)
	y.divert(nil)
	if last.again != nil && last.scope.Equal(s.state.Scope()) {
		y.Cmd.Data = last.again
		if y.Stmt = last.stmt; y.Stmt != nil { // the client may have closed its own
			y.Stmt.ID = s.state.Prepared.NewID()
			y.Stmt.Unbind()
			defer func() { s.ctl.backend.Forget(y.Stmt.ID) }()
		}
	} else if last.again != nil && x.Info.Counts.ReadsFoundRows {
		return nil // the count need not be last.rows, so SupplyValues decides
	} else {
		y.Cmd.Data = packet.AppendQuery(nil, s.client.Caps, state.CountingQuery(last.rows))[packet.HeaderSize:]
	}
	return s.repeatRead(ctx, y, last)
}

// repeatRead runs y on the primary, so that it leaves the counts and warnings of last there. Neither the client nor the digests
// see its rows.
func (s *session) repeatRead(ctx context.Context, y *exchange, last lastRead) error {
	defer func(rows uint64) { s.activity.rows = rows }(s.activity.rows)
	for {
		b, err := s.admit(ctx, y)
		if err != nil {
			return err
		}
		y.InTx, y.sentAt = s.state.InTransaction(), time.Now()
		if err = s.perform(b, y); err == nil {
			s.state.Recorder(b).RecordRepeatedRead(&y.Statement, last.rows, last.again == nil)
			return s.settleTicket(b)
		}
		if s.afterLoss(s.state.Bound(), err) != nil {
			return s.errLost(errServerGone.Error())
		}
		y.tries++
		if y.tries == maxTries || y.losses.Refusal() != nil || s.recovery.DeadlockDue() {
			s.state.LoseReplicaRead() // as after any other loss of the primary's connection
			return nil
		}
		y.sent, y.began, y.Results = false, false, 0
	}
}
