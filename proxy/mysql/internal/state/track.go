package state

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// TrackersFor returns the session trackers that must be on during a command. If the connection has others, it first fetches a
// report that MySQL still owes, because that report would come with the answer to the proxy's SET and be dropped.
func (rec Recorder) TrackersFor(x *Statement) (packet.Trackers, error) {
	trackers := rec.neededTrackers(x)
	if rec.state.reportDue && trackers != rec.conn.Tracking.Proxy {
		return trackers, rec.state.PingForStatus(rec.conn)
	}
	return trackers, nil
}

// neededTrackers returns the trackers that the proxy needs during a command.
func (rec Recorder) neededTrackers(x *Statement) packet.Trackers {
	b := rec.conn
	unnoticed := b.MariaDB && x.Info.Reads&sqltext.LeftCounts == 0 && x.Info.Unseen == "" && len(rec.state.unread) == 0 // a SET before the command
	switch info := x.Info; {
	case !b.Tracks(), info.SeesTrackers:
		return 0
	case b.MySQL8 && info.Reads&sqltext.LeftWarnings != 0: // there, a SET clears the warnings
		return b.Tracking.Proxy
	case unnoticed && x.InTx && x.EndsTransaction():
		return b.Tracking.Proxy | b.UsualTrackers() // the OK of a COMMIT must carry its GTID
	case unnoticed && info.Returning && b.Caps&packet.CapDeprecateEOF == 0 && !x.InTx && rec.state.Autocommit():
		// An EOF packet has no room for the GTID, and its flag would look like a trigger's change of the session.
		return b.Tracking.Proxy&^packet.TrackLastGTID | packet.TrackState
	case unnoticed && info.Class < sqltext.ClassDML && x.getsSeveralVariables():
		if info.Class == sqltext.ClassSession {
			return b.Tracking.Proxy &^ packet.TrackLastGTID
		}
		return b.Tracking.Proxy&^packet.TrackLastGTID | packet.TrackState
	case info.Class < sqltext.ClassRead, len(rec.state.unread) > 0,
		info.Reads&sqltext.LeftCounts != 0, info.Unseen != "" && rec.state.changedRows: // a SET would change ROW_COUNT()
		return b.Tracking.Proxy
	case info.Opaque && info.Unseen != "":
		return b.UsualTrackers() | backend.TrackTransactions
	}
	return b.Tracking.Proxy | b.UsualTrackers()
}

// getsSeveralVariables reports whether the client may get a report of several variables, as after SET NAMES. MariaDB lists them in
// the order of a hash table, which one more tracked variable changes.
func (x *Statement) getsSeveralVariables() bool {
	return x.Cmd.Caps&packet.CapSessionTrack != 0 && slices.ContainsFunc(x.Info.Effects, func(effects []sqltext.Effect) bool {
		return len(effects) > 1 || len(effects) == 1 && isScopeKey(effects[0].Key) && effects[0].Key != "sql_mode"
	})
}

// TakeChanges records the session changes that the OK or EOF packet h reports. It removes from the
// packet what the client did not ask for.
func (rec Recorder) TakeChanges(x *Statement, h link.Head) (link.Head, error) {
	t := rec.conn.Tracking
	hidden := t.Proxy &^ t.Client
	if h.Size == 5 { // an EOF packet has the flag alone
		loggedSequence := t.Proxy&packet.TrackLastGTID != 0 && x.Info.Leaves&sqltext.LeftSequence != 0 && !x.Info.Returning && x.Info.Unseen == ""
		byTransactionTracker := t.Client&backend.TrackTransactions != 0 || x.watched && x.Info.Unseen == ""
		inOtherDatabase := x.Stmt != nil && x.Stmt.Scope.Database != rec.state.db
		if !loggedSequence && !byTransactionTracker && !inOtherDatabase {
			rec.noteChanges(x, packet.Changes{From: t.Proxy & packet.TrackState})
		}
		if hidden != 0 && t.Client == 0 {
			binary.LittleEndian.PutUint16(h.Data[3:], binary.LittleEndian.Uint16(h.Data[3:])&^packet.StatusStateChanged)
		}
		return h, nil
	}
	if x.Cmd.Caps&packet.CapSessionTrack == 0 {
		hidden = packet.TrackAll
	}
	if h.Size == packet.MaxPayload {
		return h, fmt.Errorf("%w: OK packet of 16 MiB", packet.ErrMalformed)
	}
	h, err := rec.conn.Peek(h.Size)
	if err != nil {
		return h, err
	}
	changes, payload, err := packet.CutChanges(h.Data, hidden)
	if t.Clock.Stamped && changes.Timestamp != "" && len(changes.Variables) == 1 { // only the proxy tracks that variable
		hidden |= packet.TrackVariables
		changes, payload, err = packet.CutChanges(h.Data, hidden)
	}
	if err != nil {
		return h, err
	}
	x.LastGTID = changes.LastGTID
	x.GTIDHidden = slices.ContainsFunc(changes.Variables, hidesGTID)
	rec.noteTime(changes.Timestamp)
	rec.noteChanges(x, changes)
	if hidden == 0 {
		return h, nil
	}
	return rec.conn.Shorten(h, payload), nil
}

// hidesGTID reports whether MariaDB 11.8 takes a session's variable for last_gtid. It tracks only the first of these, and reports
// that one when any of them changes.
func hidesGTID(name string) bool {
	switch name {
	case "timestamp", "insert_id", "last_insert_id", "identity", "rand_seed1", "rand_seed2",
		"in_transaction", "warning_count", "error_count", "proxy_user", "external_user":
		return true
	}
	return false
}

// noteChanges records the reported changes that the statement's text does not explain.
func (rec Recorder) noteChanges(x *Statement, c packet.Changes) {
	s := rec.state
	info := x.Info
	if c.From&packet.TrackCharacteristics != 0 {
		s.nextTransaction = strings.HasPrefix(c.Characteristics, "SET ") && (info.Opaque || s.nextTransaction)
		if x.watched && c.Characteristics == "" {
			s.dropPendingTransaction()
		}
	}
	explained := info.Class == sqltext.ClassSession || info.Announces || x.Results < len(info.Effects) && info.Effects[x.Results] != nil
	if c.From&packet.TrackState == 0 || explained && info.Unseen == "" && !s.reportDue {
		return
	}
	if info.Dynamic || slices.ContainsFunc(c.Variables, isScopeKey) {
		s.scopeUnknown = true
	}
	// The server reports a change whenever it visits another database, as for a trigger there.
	visit := c.From&packet.TrackSchema != 0 && len(c.Variables) == 0
	if !visit || info.Unseen != "" || s.reportDue {
		s.changeUnseen()
	}
}

// changeUnseen records a change of the session that no text has shown.
func (s *State) changeUnseen() {
	s.unseen, s.changedUnseen = cmp.Or(s.unseen, "a trigger or a stored routine"), true
}

// expectReport notes that a statement has ended in an ERR or EOF packet. MySQL reports its changes with the next OK.
func (rec Recorder) expectReport(x *Statement) {
	rec.state.reportDue = rec.state.reportDue || rec.conn.MySQL8 && x.Info.Unseen != ""
}

// noteReports presumes a change by a routine that MySQL's tracker has not watched.
func (rec Recorder) noteReports(x *Statement) {
	if rec.conn.MySQL8 && x.Info.Unseen != "" && rec.conn.Tracking.Proxy&packet.TrackState == 0 {
		rec.state.changeUnseen()
	}
}
