package mysql

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// tracking holds the session trackers of a server connection.
type tracking struct {
	proxy  packet.Trackers // turned on by the proxy
	client packet.Trackers // on without the proxy; valid while proxy is not empty
}

const (
	trackTransactions = packet.TrackTransaction | packet.TrackCharacteristics

	// trackersQuery reads the client's own trackers. Binary results ignore character_set_results.
	trackersQuery = "SELECT BINARY @@session_track_state_change,BINARY @@session_track_transaction_info,0,0 LIMIT 1"
)

// trackersFor returns the trackers that the proxy needs during a command.
func (s *session) trackersFor(b *backend, x *exchange) packet.Trackers {
	switch info := x.info; {
	case !b.tracks(), info.SeesTrackers:
		return 0
	case b.mysql8 && info.Reads&sqltext.LeftWarnings != 0: // there, a SET clears the warnings
		return b.tracking.proxy
	case info.Class < sqltext.ClassRead, len(s.unread) > 0,
		info.Reads&sqltext.LeftCounts != 0, info.Unseen != "" && s.changedRows: // a SET would change ROW_COUNT()
		return b.tracking.proxy
	case info.Opaque && info.Unseen != "":
		return packet.TrackState | trackTransactions
	}
	return b.tracking.proxy | packet.TrackState
}

// sendTrackers changes the proxy's trackers to want. The command follows at once, and readTrackers
// then reads the answers.
func (b *backend) sendTrackers(want packet.Trackers) error {
	t := b.tracking
	if want == t.proxy {
		return nil
	}
	var out []byte
	if t.proxy == 0 {
		out = packet.AppendQuery(out, b.caps, trackersQuery)
	}
	on := want
	if want == 0 {
		on = t.client
	}
	set := "SET session_track_state_change=OFF"
	if on&packet.TrackState != 0 {
		set = "SET session_track_state_change=ON"
	}
	switch {
	case (want^t.proxy)&trackTransactions == 0:
	case on&packet.TrackCharacteristics != 0:
		set += ",session_track_transaction_info=CHARACTERISTICS"
	case on&packet.TrackTransaction != 0:
		set += ",session_track_transaction_info=STATE"
	default:
		set += ",session_track_transaction_info=OFF"
	}
	return b.write(packet.AppendQuery(out, b.caps, set))
}

// readTrackers consumes the answers to sendTrackers. After a refused SET, the next command tries again.
func (b *backend) readTrackers(want packet.Trackers) error {
	t := &b.tracking
	if want == t.proxy {
		return nil
	}
	if t.proxy == 0 {
		_, row, err := readSingleRow(b)
		if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
			return err
		}
		if err == nil {
			t.client = map[string]packet.Trackers{"STATE": packet.TrackTransaction, "CHARACTERISTICS": trackTransactions}[string(row[1])]
			if on := string(row[0]); on == "1" || on == "ON" {
				t.client |= packet.TrackState
			}
		}
	}
	payload, _, err := b.readPayload(packet.MaxLoginPacket)
	if len(payload) > 0 && payload[0] == packet.HeadOK {
		t.proxy = want
	}
	return err
}

// takeChanges records the session changes that the OK or EOF packet h reports. It removes from the
// packet what the client did not ask for.
func (s *session) takeChanges(b *backend, x *exchange, h head) (head, error) {
	t := b.tracking
	hidden := t.proxy &^ t.client
	if h.size == 5 { // an EOF packet has the flag alone
		if t.client&trackTransactions == 0 && (x.stmt == nil || x.stmt.scope.db == s.state.db) {
			s.changed(x, packet.Changes{From: t.proxy & packet.TrackState})
		}
		if hidden != 0 && t.client == 0 {
			binary.LittleEndian.PutUint16(h.data[3:], binary.LittleEndian.Uint16(h.data[3:])&^packet.StatusStateChanged)
		}
		return h, nil
	}
	if s.caps&packet.CapSessionTrack == 0 {
		hidden = packet.TrackAll
	}
	if h.size == packet.MaxPayload {
		return h, fmt.Errorf("%w: OK packet of 16 MiB", packet.ErrMalformed)
	}
	h, err := b.peek(h.size)
	if err != nil {
		return h, err
	}
	changes, payload, err := packet.CutChanges(h.data, hidden)
	if err != nil {
		return h, err
	}
	s.changed(x, changes)
	if hidden == 0 {
		return h, nil
	}
	return b.shorten(h, payload), nil
}

// changed records the reported changes that the statement's text does not explain.
func (s *session) changed(x *exchange, c packet.Changes) {
	info := x.info
	if c.From&packet.TrackCharacteristics != 0 {
		s.state.nextTransaction = strings.HasPrefix(c.Characteristics, "SET ") && (info.Opaque || s.state.nextTransaction)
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
func (s *session) expectReport(b *backend, x *exchange) {
	s.state.reportDue = s.state.reportDue || b.mysql8 && x.info.Unseen != ""
}

// noteReports presumes a change by a routine that MySQL's tracker has not watched.
func (s *session) noteReports(b *backend, x *exchange) {
	if b.mysql8 && x.info.Unseen != "" && b.tracking.proxy&packet.TrackState == 0 {
		s.state.changeUnseen()
	}
}
