package state

import (
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// MySQL counts warnings anew only for a statement, so its OK to COM_INIT_DB repeats the count of the connection's previous
// statement. That statement may be the proxy's own, and the client's may have run elsewhere.

// warningCount is the number of warnings and errors since the client's latest statement began.
type warningCount struct {
	n       uint16
	atLeast bool // an ERR packet has no count, and warnings may have preceded the error
}

// note records an answered command.
func (w *warningCount) note(x *Statement) {
	switch {
	case x.KeepsWarnings && x.Err != nil:
		w.n++
	case x.KeepsWarnings:
	case x.Err != nil:
		*w = warningCount{n: 1, atLeast: true}
	default:
		*w = warningCount{n: x.Last.Warnings + x.OtherWarnings}
	}
}

// RepeatWarnings writes the client's count of warnings into an OK packet in which MySQL repeats the connection's.
func (rec Recorder) RepeatWarnings(payload []byte) {
	if !rec.conn.MySQL8 {
		return
	}
	w := &rec.state.warnings
	if ok, err := packet.ParseOK(payload); err == nil && w.atLeast && rec.state.Has(sqltext.LeftWarnings) {
		w.n = max(w.n, ok.Warnings)
	}
	packet.SetWarnings(payload, w.n)
}
