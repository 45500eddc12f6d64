package mysql

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// beforeCommand looks at a command before it is sent. A plain SELECT FOUND_ROWS() or SELECT ROW_COUNT() gets the number that
// was saved with the former connection. No other form can get it, so from then on the user's sessions claim the grace.
func (br *borrower) beforeCommand(x *exchange) {
	if x.body != nil {
		return
	}
	if br.group == nil {
		if x.Info.Reads&sqltext.LeftCounts != 0 { // unpin saves the counts without a pool too
			x.body, _ = br.state.SupplyCount(&x.Statement)
		}
		return
	}
	text, plain := []byte(nil), x.Cmd.Code() == packet.ComQuery
	if plain {
		text, _ = x.Cmd.QueryText()
	} else if x.Stmt != nil {
		text = x.Stmt.Text
	}
	x.mentions = mentionsOf(text, x, br.state)
	if x.Info.Reads&(sqltext.LeftCounts|sqltext.LeftSequence) == 0 && (plain || x.Info.Reads&sqltext.LeftGTID == 0) {
		return
	}
	var simple bool
	if x.body, simple = br.state.SupplyCount(&x.Statement); !simple {
		br.readsCounts = true
		br.group.readsCounts.Store(br.ctl.userName, true)
	}
}

// afterAnswer records what an answered command means for the pool.
func (br *borrower) afterAnswer(b *backend.Conn, x *exchange) {
	if b.Slot == nil || b != br.ctl.backend {
		return
	}
	br.giveBackFailure, br.wrote = state.Pin{}, br.wrote || x.Info.Class >= sqltext.ClassDML
	if x.Cmd.Code() == packet.ComSetOption {
		br.optionSetOn = b
	}
	if x.Info.Class != sqltext.ClassSession {
		br.counting = x.mentions.calcFoundRows
	}
	br.grace.answered = x.Info.Leaves != 0
	if x.mentions.connectionID { // a KILL of that id must not reach another client
		br.idReadOn = b
	}
	if br.idReadOn == b || br.state.TaintsConnection() {
		br.ctl.mu.Lock()
		b.Private = true
		br.ctl.mu.Unlock()
	}
}

// mentions are the words of a text that concern the pool.
type mentions struct{ connectionID, calcFoundRows bool }

// mentionsOf searches the text of x. It also finds SQL_CALC_FOUND_ROWS inside a string, which at worst claims a grace.
func mentionsOf(text []byte, x *exchange, st *state.State) (m mentions) {
	around := func(i int, before, after string) bool {
		return i >= len(before) && i+len(after) < len(text) &&
			bytes.EqualFold(text[i-len(before):i], []byte(before)) && bytes.EqualFold(text[i+1:i+1+len(after)], []byte(after))
	}
	for i := 0; ; i++ {
		n := bytes.IndexByte(text[i:], '_')
		if n < 0 {
			if m.connectionID && (x.Stmt == nil || x.Stmt.Scope.Equal(st.Scope())) { // another scope may read the quotes otherwise
				m.connectionID = st.Mode().MayCall(text, x.Info, "CONNECTION_ID")
			}
			return m
		}
		i += n
		m.connectionID = m.connectionID || around(i, "connection", "id(") || around(i, "connection", "id (")
		m.calcFoundRows = m.calcFoundRows || around(i, "sql_calc", "found_rows")
	}
}
