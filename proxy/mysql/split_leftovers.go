package mysql

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
)

// A read leaves FOUND_ROWS(), ROW_COUNT() and its warnings on a connection that other sessions use next. Few clients ask
// for them. For those that do, the proxy first brings the primary's connection into the same state.

// lastRead is the session's latest read, if a replica has served it.
type lastRead struct {
	pending bool
	latest  bool // no statement has followed
	rows    uint64
	// again is the command, if only running it restores what it left: it had warnings, or skipped rows.
	// After an error it is a SIGNAL of that error.
	again []byte
	stmt  *stmt // of again; nil for a query
	scope scope // of again
}

// servedByReplica is concluded for a read on a replica. y is the exchange that ran there.
func (s *session) servedByReplica(x, y *exchange, read sqltext.Read, rows uint64) {
	last := lastRead{pending: true, latest: true, rows: rows}
	if y.err == nil && (y.last.Warnings > 0 || read.Skips || rows > maxFoundRows) {
		last.again, last.stmt, last.scope = slices.Clone(x.cmd.data), y.stmt, s.replicaSettings().scope
	}
	if e := y.err; e != nil && nameLike(e.State) { // for SHOW ERRORS
		signal := fmt.Sprintf("SIGNAL SQLSTATE '%s' SET MYSQL_ERRNO=%d,MESSAGE_TEXT=X'%x'", e.State, e.Code, e.Message)
		last.again, last.scope = packet.AppendQuery(nil, s.caps, signal)[packet.HeaderSize:], s.replicaSettings().scope
	}
	y.stmt, y.read, y.body = x.stmt, x.read, nil
	*x, s.state.lastRead, s.state.found = *y, last, foundRows{}
	s.pooling.counts, s.pooling.counting = nil, false
	s.state.left.recorded(sqltext.LeftCounts | sqltext.LeftWarnings)
	s.warned = false
	s.finishCommand(x.cmd)
	if s.srv.stats.queries.Add(1); x.err != nil {
		s.srv.stats.errors.Add(1)
	}
}

// restoreLastRead runs before each command that goes to the primary. If the command asks about a read that a replica has
// served, the primary first runs a statement that leaves the same values.
func (s *session) restoreLastRead(ctx context.Context, x *exchange, text []byte) error {
	last := s.state.lastRead
	if !last.pending || text == nil && x.cmd.code() != packet.ComInitDB {
		return nil
	}
	s.state.lastRead = lastRead{}
	counts := x.info.Reads&sqltext.LeftCounts != 0 && (last.latest || bytes.Contains(bytes.ToUpper(text), []byte("FOUND_ROWS")))
	// MariaDB keeps older warnings until a statement uses a table. MySQL has none left, and would warn of the counting query.
	warnings := x.info.Reads&sqltext.LeftWarnings != 0 && last.latest && (last.again != nil || s.group.Flavor != api.FlavorMySQL)
	if !counts && !warnings {
		if x.info.Unseen != "" && last.latest { // for restoreCounts
			s.pooling.counts = []string{fmt.Sprint(last.rows), "-1"}
		}
		if x.info.Class == sqltext.ClassSession || x.info.Class == sqltext.ClassBegin { // these keep FOUND_ROWS()
			last.latest = false
			s.state.lastRead = last
		}
		return nil
	}
	y := &exchange{cmd: &command{complete: true}, info: sqltext.InfoRead, read: relayResultsTo(nil)}
	if last.again != nil && last.scope.equal(s.state.scope()) {
		y.cmd.data = last.again
		if y.stmt = last.stmt; y.stmt != nil { // the client may have closed its own
			y.stmt.id, y.stmt.typesOn = s.newStmtID(), nil
			defer s.closeOnServer(y.stmt)
		}
	} else {
		y.cmd.data = packet.AppendQuery(nil, s.caps, countingQuery(last.rows))[packet.HeaderSize:]
	}
	return s.runUnseen(ctx, y, foundRows{n: last.rows, saved: last.again == nil})
}

// runUnseen runs a read on the primary for what it leaves there. Neither the client nor the digests see its rows. found
// is its count, if that is known beforehand.
func (s *session) runUnseen(ctx context.Context, y *exchange, found foundRows) error {
	defer func(rows uint64) { s.activity.rows = rows }(s.activity.rows)
	for {
		b, err := s.admit(ctx, y)
		if err != nil {
			return err
		}
		y.inTx, y.sentAt = s.inTransaction(), time.Now()
		if err = s.perform(b, y); err == nil {
			s.state.left.made(sqltext.LeftCounts)
			s.noteLeftovers(b, y)
			s.state.found = found
			return s.settleTicket(b)
		}
		if s.lost(s.bound(), err) != nil {
			return s.errLost(errServerGone.Error())
		}
		if y.tries++; y.tries == maxTries {
			s.state.left.lost |= sqltext.LeftCounts | sqltext.LeftWarnings // as after any other loss of the primary's connection
			return nil
		}
		y.sent, y.began, y.results = false, false, 0
	}
}
