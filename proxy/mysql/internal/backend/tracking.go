package backend

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Tracking holds the session trackers of a server connection.
type Tracking struct {
	Proxy  packet.Trackers // turned on by the proxy
	Client packet.Trackers // on without the proxy; valid while proxy is not empty
	Clock  Clock           // a reset of the connection ends a stamp, as it ends the trackers
}

const (
	TrackTransactions = packet.TrackTransaction | packet.TrackCharacteristics

	// trackersQuery reads the client's own trackers. Binary results ignore character_set_results.
	trackersQuery = "SELECT BINARY @@session_track_state_change,BINARY @@session_track_transaction_info,BINARY " + tracksGTID + ",0 LIMIT 1"

	// With last_gtid among its tracked variables, MariaDB reports the GTID of each commit. It refuses an empty name in that
	// list, and any name beside "*". The literals depend neither on the session's character set nor on its sql_mode.
	tracked    = "@@session_track_system_variables"
	tracksGTID = "(LENGTH(" + tracked + ")=1 OR LOCATE(_ascii'last_gtid'," + tracked + ")>0)"
	addGTID    = "," + tracked + "=IF(LENGTH(" + tracked + ")>1,CONCAT(" + tracked + ",_ascii',last_gtid'),IF(LENGTH(" + tracked + "),_ascii'*',_ascii'last_gtid'))"
	removeGTID = "," + tracked + "=COALESCE(REPLACE(REPLACE(REPLACE(" + tracked + ",_ascii'last_gtid,',X''),_ascii',last_gtid',X''),_ascii'last_gtid',X''),X'')"
)

// SendTrackers changes the proxy's trackers to want. The command follows at once, and ReadTrackers
// then reads the answers.
func (b *Conn) SendTrackers(want packet.Trackers) error {
	if want == b.Tracking.Proxy {
		return nil
	}
	return b.Write(b.trackerChange(want))
}

// Track turns the usual trackers on, on a connection that has none of the proxy's.
func (t *Batch) Track() {
	want := t.Conn.UsualTrackers()
	t.add(t.Conn.trackerChange(want), func() error {
		defer t.Conn.Settle()
		return t.Conn.ReadTrackers(want)
	})
}

// trackerChange returns the packets of SendTrackers.
func (b *Conn) trackerChange(want packet.Trackers) []byte {
	t := b.Tracking
	var out []byte
	if t.Proxy == 0 {
		out = packet.AppendQuery(out, b.Caps, trackersQuery)
	}
	on := want
	if want == 0 {
		on = t.Client
	}
	set := "SET session_track_state_change=OFF"
	if on&packet.TrackState != 0 {
		set = "SET session_track_state_change=ON"
	}
	switch {
	case (want^t.Proxy)&TrackTransactions == 0:
	case on&packet.TrackCharacteristics != 0:
		set += ",session_track_transaction_info=CHARACTERISTICS"
	case on&packet.TrackTransaction != 0:
		set += ",session_track_transaction_info=STATE"
	default:
		set += ",session_track_transaction_info=OFF"
	}
	switch {
	case (want^t.Proxy)&packet.TrackLastGTID == 0:
	case want&packet.TrackLastGTID != 0:
		set += addGTID
	case t.Client&packet.TrackLastGTID == 0:
		set += removeGTID
	}
	return packet.AppendQuery(out, b.Caps, set)
}

// UsualTrackers returns the trackers that the proxy needs for an ordinary statement.
func (b *Conn) UsualTrackers() packet.Trackers {
	if b.MariaDB {
		return packet.TrackState | packet.TrackLastGTID
	}
	return packet.TrackState
}

// ReadTrackers consumes the answers to SendTrackers. After a refused SET, the next command tries again.
func (b *Conn) ReadTrackers(want packet.Trackers) error {
	t := &b.Tracking
	if want == t.Proxy {
		return nil
	}
	if t.Proxy == 0 {
		_, row, err := b.ReadSingleRow()
		if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused {
			return err
		}
		if err == nil {
			t.Client = map[string]packet.Trackers{"STATE": packet.TrackTransaction, "CHARACTERISTICS": TrackTransactions}[string(row[1])]
			if on := string(row[0]); on == "1" || on == "ON" {
				t.Client |= packet.TrackState
			}
			if b.MariaDB && string(row[2]) == "1" {
				t.Client |= packet.TrackLastGTID
			}
		}
	}
	payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if len(payload) > 0 && payload[0] == packet.HeadOK {
		t.Proxy = want
	}
	return err
}

// SetTrackers changes the proxy's trackers between two commands.
func (b *Conn) SetTrackers(want packet.Trackers) error {
	if err := b.SendTrackers(want); err != nil {
		return err
	}
	return b.ReadTrackers(want)
}

// WatchTransaction starts the tracker of characteristics. It repeats the pending statements of SET TRANSACTION, because
// the tracker knows only those that it has seen.
func (b *Conn) WatchTransaction(pending []string, timeout time.Duration) error {
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	if err := b.SetTrackers(b.UsualTrackers() | TrackTransactions); err != nil {
		return err
	}
	_, err := b.RunAll(pending)
	return err
}

// Characteristics returns the statements that set up the current or the next transaction, after WatchTransaction. The
// tracker reports them whenever it is set.
func (b *Conn) Characteristics(timeout time.Duration) (string, error) {
	defer b.Settle()
	if err := b.ReadWithin(timeout); err != nil {
		return "", err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, "SET session_track_transaction_info=CHARACTERISTICS")); err != nil {
		return "", err
	}
	payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return "", err
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return "", ServerError(payload)
	}
	changes, _, err := packet.CutChanges(payload, 0)
	if err == nil && changes.From&packet.TrackCharacteristics == 0 {
		err = fmt.Errorf("%w: no characteristics of a transaction", packet.ErrMalformed)
	}
	return changes.Characteristics, err
}
