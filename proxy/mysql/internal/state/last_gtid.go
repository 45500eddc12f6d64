package state

import (
	"fmt"
	"regexp"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// No statement sets MariaDB's @@last_gtid. So a session reads the value when it gives its connection back to the pool,
// and writes it into the queries that ask for it.

const gtidLost = "its @@last_gtid is lost"

var (
	validGTID = regexp.MustCompile(`^\d+-\d+-\d+$`)
	// suppliedGTID matches what supplyGTID has made of the variable, and what package outcome makes of a count.
	suppliedGTID = regexp.MustCompile(` ?IF\(LENGTH\(@@last_gtid\),(@@[^,]+),'[\d-]+'\)|\(0\+((?i:ROW_COUNT\s*\(\s*\)|@@[\w.]+_count))\*0\+-?\d+\)`)
)

// saveGTID records the connection's @@last_gtid, which is empty if it has logged nothing.
func (s *State) saveGTID(value []byte) {
	if validGTID.Match(value) {
		s.lastGTID = string(value)
	}
	s.left.recorded(sqltext.LeftGTID)
}

// supplyGTID returns a query that uses the saved value for as long as its connection has none of its own. If the command
// needs the value and cannot be rewritten, missing says so.
func (rs Restorer) supplyGTID(x *Statement) (replacement []byte, missing string) {
	s := rs.state
	if x.Info.Reads&sqltext.LeftGTID == 0 || s.lastGTID == "" {
		return nil, ""
	}
	text, ok := x.Cmd.QueryText()
	if x.Stmt != nil || !ok || !x.Cmd.Complete || x.Info.Count > 1 && x.Info.Class == sqltext.ClassWrite { // that may define a routine
		if s.left.onServer&sqltext.LeftGTID != 0 {
			return nil, ""
		}
		return nil, gtidLost
	}
	return packet.AppendQuery(nil, x.Cmd.Caps, s.Mode().ReplaceVariable(text, "last_gtid", func(written string) string {
		return " IF(LENGTH(@@last_gtid)," + written + ",'" + s.lastGTID + "')"
	})), ""
}

// ColumnAsWritten undoes the replacement of @@last_gtid in the six names with which a column's definition begins, because a
// server names a column after its expression. It returns nil if the definition needs no change.
func ColumnAsWritten(definition []byte) (out []byte, _ error) {
	if !suppliedGTID.Match(definition) {
		return nil, nil
	}
	for range 6 {
		size, n, err := packet.ReadLenenc(definition)
		if err != nil || size > uint64(len(definition)-n) {
			return nil, fmt.Errorf("%w: definition of a column", packet.ErrMalformed)
		}
		name := suppliedGTID.ReplaceAll(definition[n:n+int(size)], []byte("$1$2"))
		out, definition = append(packet.AppendLenenc(out, uint64(len(name))), name...), definition[n+int(size):]
	}
	return append(out, definition...), nil
}
