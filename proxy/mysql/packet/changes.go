package packet

import "encoding/binary"

// Trackers is a set of a server's session trackers. Each tracker's bit is its type on the wire.
type Trackers uint8

const (
	TrackVariables       Trackers = 1 << 0 // session_track_system_variables
	TrackSchema          Trackers = 1 << 1 // session_track_schema
	TrackState           Trackers = 1 << 2 // session_track_state_change
	TrackCharacteristics Trackers = 1 << 4 // session_track_transaction_info=CHARACTERISTICS
	TrackTransaction     Trackers = 1 << 5 // session_track_transaction_info=STATE or CHARACTERISTICS
	TrackLastGTID        Trackers = 1 << 6 // no type on the wire: MariaDB's last_gtid in session_track_system_variables
	TrackAll             Trackers = 0xff
)

// Changes is what the trackers report in one OK packet.
type Changes struct {
	From            Trackers
	Variables       []string // names of system variables
	Characteristics string   // statements that set up the current or the next transaction
	LastGTID        string   // MariaDB's @@last_gtid, which is not in Variables
	Timestamp       string   // the value of timestamp, if that is in Variables
}

// CutChanges reads a whole OK packet that has StatusStateChanged. It also returns the payload that
// MariaDB sends when the hidden trackers are off. That payload is never longer than p.
func CutChanges(p []byte, hidden Trackers) (Changes, []byte, error) {
	c := cursor{p: p}
	c.u8("header")
	c.lenenc("affected rows")
	c.lenenc("insert id")
	statusAt := len(p) - len(c.p)
	status := c.u16("status")
	c.u16("warnings")
	var info, kept []byte
	if len(c.p) > 0 {
		info = c.bytes("text")
	}
	end := len(p) - len(c.p)
	if len(c.p) > 0 {
		c.p = c.bytes("session changes")
	}
	var changes Changes
	for c.err == nil && len(c.p) > 0 {
		entry := c.p
		from := Trackers(1) << min(c.u8("tracker"), 7)
		data := cursor{p: c.bytes("session change")}
		changes.From |= from
		switch from {
		case TrackVariables:
			if name := data.bytes("variable"); string(name) == "last_gtid" {
				changes.LastGTID, from = string(data.bytes("value")), from|TrackLastGTID
			} else {
				changes.Variables = append(changes.Variables, string(name))
				if string(name) == "timestamp" {
					changes.Timestamp = string(data.bytes("value"))
				}
			}
		case TrackCharacteristics:
			changes.Characteristics = string(data.bytes("characteristics"))
		default: // only noted in From
		}
		if data.err != nil {
			return Changes{}, nil, data.err
		}
		if from&hidden == 0 {
			kept = append(kept, entry[:len(entry)-len(c.p)]...)
		}
	}
	if c.err != nil {
		return Changes{}, nil, c.err
	}
	out := append(make([]byte, 0, len(p)), p[:end]...)
	if len(kept) > 0 {
		return changes, append(AppendLenenc(out, uint64(len(kept))), kept...), nil
	}
	binary.LittleEndian.PutUint16(out[statusAt:], status&^StatusStateChanged)
	if len(info) == 0 {
		out = out[:statusAt+4]
	}
	return changes, out, nil
}
