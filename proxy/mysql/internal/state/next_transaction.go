package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// SET TRANSACTION holds until a transaction ends. With autocommit on, a statement is such a transaction only if it
// reaches a transactional engine, which neither its text nor its flags show. So the server's tracker watches these
// statements. The usual SET TRANSACTION before BEGIN needs no tracker.

// Keys of State.once.
const (
	nextIsolation = "transaction isolation"
	nextAccess    = "transaction access"
	nextInsertID  = "insert_id"
)

// watchedKey is among the unread values while only the tracker knows whether a SET TRANSACTION is pending.
const watchedKey = "SET TRANSACTION"

// pendingTransaction returns the statements that set up the next transaction.
func (s *State) pendingTransaction() (texts []string) {
	for _, key := range []string{nextIsolation, nextAccess} {
		if text := s.once[key]; text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func (s *State) dropPendingTransaction() {
	delete(s.once, nextIsolation)
	delete(s.once, nextAccess)
}

// overridePending drops the pending characteristic that the session's setting with this key replaces.
func (s *State) overridePending(key string) {
	switch key {
	case nextIsolation, "tx_isolation", "transaction_isolation":
		delete(s.once, nextIsolation)
	case nextAccess, "tx_read_only", "transaction_read_only":
		delete(s.once, nextAccess)
	case "transaction isolation access":
		s.dropPendingTransaction()
	}
}

func setsNextTransaction(e sqltext.Effect) bool {
	return e.Kind == sqltext.EffOneShot && (e.Key == nextIsolation || e.Key == nextAccess)
}

// WatchPending starts the tracker if the command may use up a SET TRANSACTION without a sign.
func (rec Recorder) WatchPending(x *Statement) error {
	s := rec.state
	info := x.Info
	x.watched = false
	if len(s.once) == 0 && !hasEffect(info, setsNextTransaction) {
		return nil
	}
	pending := s.pendingTransaction()
	switch {
	case pending == nil && !hasEffect(info, setsNextTransaction), !rec.conn.Tracks(), s.status&packet.StatusInTrans != 0,
		info.Class == sqltext.ClassSession, info.Class == sqltext.ClassBegin, info.NeverCommits && !s.Autocommit():
		return nil
	case slices.Contains(s.unread, watchedKey):
		x.watched = true
		return nil
	case info.SeesTrackers, info.Reads&(sqltext.LeftCounts|sqltext.LeftWarnings) != 0: // it would notice the proxy's SET
		return nil
	}
	if err := s.fetchReport(rec.conn); err != nil {
		return err
	}
	if err := rec.conn.WatchTransaction(pending, s.cfg.ReadTimeout); err != nil {
		return fmt.Errorf("track SET TRANSACTION: %v", err) // not wrapped: a refusal is not the answer to the client's command
	}
	x.watched = true
	return nil
}

// fetchReport gets a report that MySQL still owes, because the answer to a SET of the proxy's would swallow it.
func (s *State) fetchReport(b *backend.Conn) error {
	if !s.reportDue {
		return nil
	}
	return s.LearnStatus(b)
}

// readPending asks the tracker whether the SET TRANSACTION is still pending.
func (in Inspector) readPending() error {
	s, b := in.state, in.conn
	if b.Tracking.Proxy&packet.TrackCharacteristics == 0 {
		return nil // the client has looked at its own trackers since
	}
	if err := s.fetchReport(b); err != nil {
		return err
	}
	pending, err := b.Characteristics(in.questionTimeout())
	if err != nil {
		return err
	}
	if pending == "" {
		s.dropPendingTransaction()
	}
	if s.unseen != "" || s.nextTransaction { // routines need the tracker too
		return nil
	}
	return b.SetTrackers(0)
}

// noteEnd records that a statement has ended any transaction. A chained transaction inherits the characteristics.
func (s *State) noteEnd() {
	s.savepoint = false
	if s.status&packet.StatusInTrans == 0 {
		s.dropPendingTransaction()
	}
}

// noteOneTimeSettings records what an answered command may have used up.
func (rec Recorder) noteOneTimeSettings(x *Statement) {
	s := rec.state
	info := x.Info
	if x.watched {
		x.captures = append(x.captures, watchedKey)
	}
	if len(s.once) == 0 || info.Class == sqltext.ClassSession { // SET autocommit=1 commits, but leaves the characteristics
		return
	}
	ranTransaction := x.InTx || x.Err == nil && s.Autocommit() && (info.Class >= sqltext.ClassDML || !rec.conn.Tracks())
	if !x.watched && !s.InTransaction() && !hasEffect(info, setsNextTransaction) && ranTransaction {
		s.dropPendingTransaction()
	}
	switch set := s.once[nextInsertID]; { // only a generated id uses it up
	case set == "" || info.Class < sqltext.ClassDML:
	case x.Err == nil && strings.HasSuffix(set, "="+strconv.FormatUint(x.Last.InsertID, 10)):
		delete(s.once, nextInsertID)
	default:
		x.captures = append(x.captures, nextInsertID)
	}
	if x.Err == nil && (s.once["rand_seed1"] != "" || s.once["rand_seed2"] != "") {
		s.pin("it has seeded RAND()") // only its connection can continue the sequence of values
	}
}
