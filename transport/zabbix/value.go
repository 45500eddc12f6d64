package zabbix

import "bytes"

// NotSupported is the State of a Value whose text is an error message.
const NotSupported = 1

// Value is one value of an item. A proxy and agent 2 name the item by ItemID. Other agents and senders name it by Host and Key.
type Value struct {
	ID     uint64 `json:"id,omitempty"` // rises within a session
	ItemID uint64 `json:"itemid,omitempty"`
	Host   string `json:"host,omitempty"`
	Key    string `json:"key,omitempty"`
	Clock  int64  `json:"clock"` // Unix seconds; zero leaves the time to the receiver
	NS     int32  `json:"ns"`    // 0 to 999,999,999
	NoNS   bool   `json:"-"`     // the record had no nanoseconds
	State  int    `json:"state,omitempty"`

	// The attributes of a log entry.
	Timestamp int64  `json:"timestamp,omitempty"`
	Source    string `json:"source,omitempty"`
	Severity  int    `json:"severity,omitempty"`
	EventID   int64  `json:"eventid,omitempty"`

	Value *string `json:"value,omitempty"` // nil if only the state or the log position changes

	// The agent's position in a log file.
	LastLogSize *uint64 `json:"lastlogsize,omitempty"`
	MTime       *int64  `json:"mtime,omitempty"`
}

func (v *Value) decodeByID(n node) bool { return v.decode(n) && v.ItemID != 0 }
func (v *Value) decodeByIDOrKey(n node) bool {
	return v.decode(n) && (v.ItemID != 0 || v.Host != "" && v.Key != "")
}

func (v *Value) decode(n node) bool {
	v.NoNS = true
	for name, member := range n.members {
		if !member.null() && !v.set(name, member) {
			return false
		}
	}
	return v.Clock >= 0 && v.NS >= 0 && v.NS < 1e9
}

// set stores one member. Values are too frequent for a map of fields.
func (v *Value) set(name []byte, n node) bool {
	switch string(name) {
	case "clock":
		return n.store(&v.Clock) || n.scalar() && v.setFractionalClock(n.text())
	case "ns":
		v.NoNS = false
		return n.store(&v.NS)
	case "value":
		v.Value = new(string)
		return n.store(v.Value)
	case "lastlogsize":
		v.LastLogSize = new(uint64)
		return n.store(v.LastLogSize)
	case "mtime":
		v.MTime = new(int64)
		return n.store(v.MTime)
	case "id":
		return n.store(&v.ID)
	case "itemid":
		return n.store(&v.ItemID)
	case "host":
		return n.store(&v.Host)
	case "key":
		return n.store(&v.Key)
	case "state":
		return n.store(&v.State)
	case "timestamp":
		return n.store(&v.Timestamp)
	case "source":
		return n.store(&v.Source)
	case "severity":
		return n.store(&v.Severity)
	case "eventid":
		return n.store(&v.EventID)
	}
	return true
}

// setFractionalClock reads a time such as 1476734416.88, which several sender libraries write.
func (v *Value) setFractionalClock(text []byte) bool {
	seconds, fraction, _ := bytes.Cut(text, []byte("."))
	if len(bytes.Trim(fraction, "0123456789")) > 0 {
		return false
	}
	if v.NoNS {
		ns := []byte("000000000")
		copy(ns, fraction)
		storeInt(ns, &v.NS)
		v.NoNS = v.NS == 0
	}
	return storeInt(seconds, &v.Clock)
}
