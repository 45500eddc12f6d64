package mysql

import (
	"fmt"
	"regexp"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// No statement sets MariaDB's @@last_gtid. So a session reads the value when it gives its connection back to the pool,
// and writes it into the queries that ask for it.

const gtidLost = "its @@last_gtid is lost"

var (
	validGTID = regexp.MustCompile(`^\d+-\d+-\d+$`)
	// suppliedGTID matches what supplyGTID has made of the variable.
	suppliedGTID = regexp.MustCompile(` ?IF\(LENGTH\(@@last_gtid\),(@@[^,]+),'[\d-]+'\)`)
)

// saveGTID records the connection's @@last_gtid, which is empty if it has logged nothing.
func (s *sessionState) saveGTID(value []byte) {
	if validGTID.Match(value) {
		s.lastGTID = string(value)
	}
	s.left.recorded(sqltext.LeftGTID)
}

// supplyGTID gives a query the saved value, for as long as its connection has none of its own. It returns why the
// command cannot get the value, or "".
func (s *session) supplyGTID(x *exchange) string {
	if x.info.Reads&sqltext.LeftGTID == 0 || s.state.lastGTID == "" {
		return ""
	}
	text, ok := packet.QueryText(x.cmd.body(), s.caps)
	if x.stmt != nil || !ok || !x.cmd.complete || x.info.Count > 1 && x.info.Class == sqltext.ClassWrite { // that may define a routine
		if s.state.left.present&sqltext.LeftGTID != 0 {
			return ""
		}
		return gtidLost
	}
	x.suppliesGTID = true
	x.body = packet.AppendQuery(nil, s.caps, sqltext.ReplaceVariable(text, s.noBackslash(), "last_gtid", func(written string) string {
		return " IF(LENGTH(@@last_gtid)," + written + ",'" + s.state.lastGTID + "')"
	}))
	return ""
}

// relayColumnsAsWritten passes on the definitions of n columns, with the names that the client's own text gives them.
func (s *session) relayColumnsAsWritten(b *backend.Conn, x *exchange, n int) error {
	for range n {
		h, err := b.Peek(packet.MaxLoginPacket)
		if err != nil {
			return err
		}
		if len(h.Data) == h.Size && suppliedGTID.Match(h.Data) {
			definition, err := columnAsWritten(h.Data)
			if err != nil {
				return err
			}
			h = b.Shorten(h, definition)
		}
		if err := s.step(b, x, h); err != nil {
			return err
		}
	}
	return nil
}

// columnAsWritten undoes supplyGTID in the six names with which a column's definition begins.
func columnAsWritten(definition []byte) (out []byte, _ error) {
	for range 6 {
		size, n, err := packet.ReadLenenc(definition)
		if err != nil || size > uint64(len(definition)-n) {
			return nil, fmt.Errorf("%w: definition of a column", packet.ErrMalformed)
		}
		name := suppliedGTID.ReplaceAll(definition[n:n+int(size)], []byte("$1"))
		out, definition = append(packet.AppendLenenc(out, uint64(len(name))), name...), definition[n+int(size):]
	}
	return append(out, definition...), nil
}
