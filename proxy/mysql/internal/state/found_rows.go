package state

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// No statement sets FOUND_ROWS(). So the session reads the count before it leaves a connection, and counts as many rows of
// constants when the client asks. That serves every form of the question, and costs about what the client's own count did.

// foundRows is the count of the latest statement, if that had SQL_CALC_FOUND_ROWS.
type foundRows struct {
	unread bool // only the connection has it
	saved  bool
	n      uint64
}

// MaxFoundRows bounds the rows that a server counts again.
const MaxFoundRows = 1 << 24

// saveFoundRows reads the count. It returns only errors of the connection.
func (in Inspector) saveFoundRows() error {
	s, b := in.state, in.conn
	f := &s.found
	unread := f.unread && s.left.present&sqltext.LeftCounts != 0
	if f.unread = false; !unread || b == nil || b.Severed(in.gate) || !link.Quiet(b.Net) {
		return nil
	}
	if s.left.lose(sqltext.LeftCounts); b.MySQL8 {
		s.left.lose(sqltext.LeftWarnings)
	}
	row, err := b.QueryRow("SELECT CAST(FOUND_ROWS() AS BINARY) LIMIT 1", 1, in.questionTimeout())
	if _, refused := errors.AsType[*packet.Error](err); refused {
		return nil // the count stays lost
	} else if err != nil {
		return err
	}
	n, err := strconv.ParseUint(string(row[0]), 10, 64)
	f.n, f.saved = n, err == nil && n <= MaxFoundRows
	return nil
}

// restoreFoundRows gives the connection the saved count, if the command reads it. After a failure the count stays lost.
func (rs Restorer) restoreFoundRows(x *Statement) {
	s := rs.state
	f := s.found
	if !f.saved || x.Info.Reads&s.left.lost&sqltext.LeftCounts == 0 {
		return
	}
	if _, err := rs.conn.Query(CountingQuery(f.n), 1, s.cfg.ReadTimeout); err != nil {
		s.cfg.Log.Debug("cannot restore FOUND_ROWS()", "address", rs.conn.Primary.Address, "error", err)
		_, refused := errors.AsType[*packet.Error](err)
		rs.conn.Busy = !refused // a late answer must not reach a pool's next client
		return
	}
	s.left.made(sqltext.LeftCounts)
}

// CountingQuery finds n rows, and examines fewer than twice as many. Each table is one hexadecimal digit of a row's number.
func CountingQuery(n uint64) string {
	var tables, sum []string
	for weight := uint64(1); weight < n || weight == 1; weight *= 16 {
		digits := "SELECT 0 n"
		for d := uint64(1); d < 16 && d*weight < n; d++ {
			digits += fmt.Sprintf(" UNION ALL SELECT %d", d*weight)
		}
		tables, sum = append(tables, fmt.Sprintf("(%s) t%d", digits, weight)), append(sum, fmt.Sprintf("t%d.n", weight))
	}
	return fmt.Sprintf("SELECT SQL_CALC_FOUND_ROWS 1 FROM %s WHERE %s<%d LIMIT 1", strings.Join(tables, ","), strings.Join(sum, "+"), n)
}
