package mysql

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

// trackersFor returns the trackers that the proxy needs during a command.
func (s *session) trackersFor(b *backend.Conn, x *exchange) packet.Trackers {
	switch info := x.info; {
	case !b.Tracks(), info.SeesTrackers:
		return 0
	case b.MySQL8 && info.Reads&sqltext.LeftWarnings != 0: // there, a SET clears the warnings
		return b.Tracking.Proxy
	case info.Class < sqltext.ClassRead, len(s.unread) > 0,
		info.Reads&sqltext.LeftCounts != 0, info.Unseen != "" && s.changedRows: // a SET would change ROW_COUNT()
		return b.Tracking.Proxy
	case info.Opaque && info.Unseen != "":
		return packet.TrackState | backend.TrackTransactions
	}
	return b.Tracking.Proxy | packet.TrackState
}

// takeChanges records the session changes that the OK or EOF packet h reports. It removes from the
// packet what the client did not ask for.
func (s *session) takeChanges(b *backend.Conn, x *exchange, h link.Head) (link.Head, error) {
	t := b.Tracking
	hidden := t.Proxy &^ t.Client
	if h.Size == 5 { // an EOF packet has the flag alone
		if t.Client&backend.TrackTransactions == 0 && (!x.watched || x.info.Unseen != "") && (x.stmt == nil || x.stmt.scope.db == s.state.db) {
			s.changed(x, packet.Changes{From: t.Proxy & packet.TrackState})
		}
		if hidden != 0 && t.Client == 0 {
			binary.LittleEndian.PutUint16(h.Data[3:], binary.LittleEndian.Uint16(h.Data[3:])&^packet.StatusStateChanged)
		}
		return h, nil
	}
	if s.caps&packet.CapSessionTrack == 0 {
		hidden = packet.TrackAll
	}
	if h.Size == packet.MaxPayload {
		return h, fmt.Errorf("%w: OK packet of 16 MiB", packet.ErrMalformed)
	}
	h, err := b.Peek(h.Size)
	if err != nil {
		return h, err
	}
	changes, payload, err := packet.CutChanges(h.Data, hidden)
	if err != nil {
		return h, err
	}
	s.changed(x, changes)
	if hidden == 0 {
		return h, nil
	}
	return b.Shorten(h, payload), nil
}

// changed records the reported changes that the statement's text does not explain.
func (s *session) changed(x *exchange, c packet.Changes) {
	info := x.info
	if c.From&packet.TrackCharacteristics != 0 {
		s.state.nextTransaction = strings.HasPrefix(c.Characteristics, "SET ") && (info.Opaque || s.state.nextTransaction)
		if x.watched && c.Characteristics == "" {
			s.state.dropPendingTransaction()
		}
	}
	explained := info.Class == sqltext.ClassSession || info.Announces || x.results < len(info.Effects) && info.Effects[x.results] != nil
	if c.From&packet.TrackState == 0 || explained && info.Unseen == "" && !s.state.reportDue {
		return
	}
	if info.Dynamic || slices.ContainsFunc(c.Variables, isScopeKey) {
		s.state.scopeUnknown = true
	}
	// The server reports a change whenever it visits another database, as for a trigger there.
	visit := c.From&packet.TrackSchema != 0 && !slices.ContainsFunc(c.Variables, func(name string) bool { return name != "last_gtid" })
	if !visit || info.Unseen != "" || s.state.reportDue {
		s.state.changeUnseen()
	}
}

// changeUnseen records a change of the session that no text has shown.
func (s *sessionState) changeUnseen() {
	s.unseen, s.changedUnseen = cmp.Or(s.unseen, "a trigger or a stored routine"), true
}

// expectReport notes that a statement has ended in an ERR or EOF packet. MySQL reports its changes with the next OK.
func (s *session) expectReport(b *backend.Conn, x *exchange) {
	s.state.reportDue = s.state.reportDue || b.MySQL8 && x.info.Unseen != ""
}

// noteReports presumes a change by a routine that MySQL's tracker has not watched.
func (s *session) noteReports(b *backend.Conn, x *exchange) {
	if b.MySQL8 && x.info.Unseen != "" && b.Tracking.Proxy&packet.TrackState == 0 {
		s.state.changeUnseen()
	}
}
