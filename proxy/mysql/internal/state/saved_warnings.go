package state

import (
	"bytes"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// On MySQL each query of the proxy's replaces the session's warnings. A switch asks its questions as soon as a running write
// has ended, which is before a client such as pt-online-schema-change can read that write's warnings.

const showWarnings = "SHOW WARNINGS"

// saveWarnings keeps the answer to SHOW WARNINGS, if the questions of a switch are about to clear it. Its only error is ErrDiscard.
func (in Inspector) saveWarnings() error {
	s, b := in.state, in.conn
	if !s.warned || !s.Has(sqltext.LeftWarnings) || s.InTransaction() {
		return nil
	}
	switchWillAsk := s.NeedsInspection() || s.unverified && s.Unmovable() == ""
	if !switchWillAsk {
		return nil
	}
	if _, open, _ := in.gate.Current(); open || !in.usable() || b.Severed(in.gate) {
		return nil
	}
	s.left.lose(sqltext.LeftCounts)
	answer, err := in.readWarnings()
	if err != nil {
		s.cfg.Log.Debug("cannot save the session's warnings", "address", b.Primary.Address, "error", err)
		return ErrDiscard
	}
	s.left.savedWarnings = string(answer)
	return nil
}

// readWarnings returns the answer's packets. It returns none if they are an error, too long, or tell of the proxy's trackers.
func (in Inspector) readWarnings() (answer []byte, _ error) {
	b, limit := in.conn, in.state.cfg.MaxBytes
	defer b.Settle()
	if err := b.ReadWithin(in.questionTimeout()); err != nil {
		return nil, err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, showWarnings)); err != nil {
		return nil, err
	}
	for n := 0; ; n++ {
		p, seq, err := b.ReadPayload(packet.MaxLoginPacket)
		if err != nil || bytes.HasPrefix(p, []byte{packet.HeadERR}) {
			return nil, err
		}
		if len(answer) <= limit {
			answer = packet.AppendPacket(answer, seq, p)
		}
		const statusHigh = 4 // in an EOF packet, and in an OK packet without rows and id
		if n > b.Definitions(3) && len(p) > statusHigh && p[0] == packet.HeadEOF {
			if len(answer) > limit || uint16(p[statusHigh])<<8&packet.StatusStateChanged != 0 {
				return nil, nil
			}
			return answer, nil
		}
	}
}

// SavedWarnings returns the packets that answer a plain SHOW WARNINGS whose warnings a switch has cleared, and otherwise nil.
func (in Inspector) SavedWarnings(text []byte) []byte {
	left := &in.state.left
	if left.savedWarnings == "" || left.lost&sqltext.LeftWarnings == 0 || !bytes.EqualFold(bytes.Trim(text, "; \t\r\n"), []byte(showWarnings)) {
		return nil
	}
	return []byte(left.savedWarnings)
}

// hideOwnWarnings clears what the proxy's questions may have left, before a client without warnings reads them. A recorded
// value in utf8mb3 is enough to cause one.
func (rs Restorer) hideOwnWarnings(x *Statement) error {
	left := &rs.state.left
	if x.Info.Reads&(sqltext.LeftWarnings|sqltext.LeftCounts) != sqltext.LeftWarnings || !left.questioned || !rs.conn.MySQL8 ||
		(left.onServer|left.lost)&sqltext.LeftWarnings != 0 {
		return nil
	}
	return rs.conn.Exec("DO 0", rs.state.cfg.ReadTimeout)
}
