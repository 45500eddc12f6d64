package outcome

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// maxUnwantedIDs is how many commits read LAST_INSERT_ID() for an account whose clients have never asked for it. Most
// applications take the id from the OK packet, and should not pay for that query.
const maxUnwantedIDs = 1000

// WantID records that a client of the account reads LAST_INSERT_ID().
func (s *Stock) WantID() { s.wantsID.Store(true) }

// planCheck decides what to read before the commit. newID says that the wrapped write may have set LAST_INSERT_ID().
func (a *Attempt) planCheck(st *state.State, newID bool) {
	stock := a.marker.stock
	id := newID || st.Has(sqltext.LeftInsertID|sqltext.LeftReportedID)
	a.Check = state.NewCheck(st, id && (stock.wantsID.Load() || stock.unwantedIDs.Add(1) <= maxUnwantedIDs))
}

// runChecked sends statements behind the attempt's check, in one write. It returns the answer to the first of them.
func (a *Attempt) runChecked(b *backend.Conn, texts ...string) (reply, error) {
	if a.Check != nil {
		texts = append([]string{a.Check.Query}, texts...)
	}
	err := send(b, texts...)
	if err == nil && a.Check != nil {
		err = a.Check.Read(b)
	}
	if err != nil {
		return reply{}, err
	}
	return readReply(b)
}
