package api

import "time"

// Requests about the values of monitored items. Any keeper answers them.
const (
	HistoryRead   = "HistoryRead"   // read-only: HistoryReadRequest, HistoryReadAnswer
	HistoryStatus = "HistoryStatus" // read-only: no body, HistoryStatusAnswer
)

// Requests that one keeper sends about another keeper's history file. Package history defines their bodies.
const (
	HistoryPut    = "HistoryPut"
	HistoryFetch  = "HistoryFetch"
	HistoryDigest = "HistoryDigest"
	HistoryFind   = "HistoryFind"
	HistoryMarks  = "HistoryMarks"
)

// Limits of the history.
const (
	MaxHistoryText = 64 << 10 // bytes of a value; a longer value is cut
	MaxHistoryPage = 10000    // values in one answer
)

// HistoryValue is one measurement. Item, Clock and NS are its key.
type HistoryValue struct {
	Item  uint64 `json:"itemid"`
	Clock int64  `json:"clock"` // Unix seconds
	NS    int32  `json:"ns"`
	Value string `json:"value"`
	// Unsupported means that the check failed. Value then holds the error.
	Unsupported bool `json:"unsupported,omitempty"`
	// Log is set for a log item.
	Log *HistoryLog `json:"log,omitempty"`
}

// HistoryLog describes a line of a log.
type HistoryLog struct {
	LastLogSize int64  `json:"lastlogsize"` // the position after the line
	MTime       int64  `json:"mtime"`
	Timestamp   int64  `json:"timestamp,omitempty"`
	Severity    int64  `json:"severity,omitempty"`
	EventID     int64  `json:"eventid,omitempty"`
	Source      string `json:"source,omitempty"`
	// PositionOnly marks a record that has no line. Reads leave such records out.
	PositionOnly bool `json:"-"`
}

// Time returns when the value was measured.
func (v HistoryValue) Time() time.Time { return time.Unix(v.Clock, int64(v.NS)).UTC() }

// HistoryReadRequest asks for an item's newest values in a period. A zero time leaves that end open.
type HistoryReadRequest struct {
	Item   uint64    `json:"itemid"`
	From   time.Time `json:"from,omitzero"`   // inclusive
	Before time.Time `json:"before,omitzero"` // exclusive
	Limit  int       `json:"limit,omitempty"` // 0 means MaxHistoryPage
}

// HistoryReadAnswer has each key once, oldest first.
type HistoryReadAnswer struct {
	Values []HistoryValue `json:"values"`
	// More means that the period has older values. Ask again with the first value's time as Before.
	More bool `json:"more,omitempty"`
	// Partial says why acknowledged values may be missing. It is empty for a complete answer.
	Partial string `json:"partial,omitempty"`
}

// HistoryStatusAnswer lists the history file of each voter.
type HistoryStatusAnswer struct {
	Keepers []HistoryKeeper `json:"keepers"`
}

// HistoryKeeper describes one keeper's history file.
type HistoryKeeper struct {
	Name     string    `json:"name"`
	Values   int64     `json:"values"` // a value that was appended twice counts twice
	Bytes    int64     `json:"bytes"`
	MaxBytes int64     `json:"maxBytes"`
	Oldest   time.Time `json:"oldest,omitzero"` // when the oldest value arrived
	// CaughtUp means that the keeper's last comparison with a majority left nothing to copy.
	CaughtUp bool `json:"caughtUp"`
	// Problem says why the keeper takes no values, or why it did not answer.
	Problem string `json:"problem,omitempty"`
}
