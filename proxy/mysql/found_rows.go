package mysql

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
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

// maxFoundRows bounds the rows that a server counts again.
const maxFoundRows = 1 << 24

// saveFoundRows reads the count. It returns only errors of the connection.
func (s *session) saveFoundRows() error {
	f, b := &s.state.found, s.backend
	unread := f.unread && s.state.left.present&sqltext.LeftCounts != 0
	if f.unread = false; !unread || b == nil || b.Severed(s.group.Gate) || !link.Quiet(b.Net) {
		return nil
	}
	if s.state.left.lose(sqltext.LeftCounts); b.MySQL8 {
		s.state.left.lose(sqltext.LeftWarnings)
	}
	row, err := b.QueryRow("SELECT CAST(FOUND_ROWS() AS BINARY) LIMIT 1", 1, s.questionTimeout(b))
	if _, refused := errors.AsType[*packet.Error](err); refused {
		return nil // the count stays lost
	} else if err != nil {
		return err
	}
	n, err := strconv.ParseUint(string(row[0]), 10, 64)
	f.n, f.saved = n, err == nil && n <= maxFoundRows
	return nil
}

// restoreFoundRows gives b the saved count, if the command reads it. After a failure the count stays lost.
func (s *session) restoreFoundRows(b *backend.Conn, x *exchange) {
	f := s.state.found
	if !f.saved || x.info.Reads&s.state.left.lost&sqltext.LeftCounts == 0 {
		return
	}
	if _, err := b.Query(countingQuery(f.n), 1, s.srv.cfg.ReadTimeout); err != nil {
		s.log.Debug("cannot restore FOUND_ROWS()", "address", b.Primary.Address, "error", err)
		_, refused := errors.AsType[*packet.Error](err)
		b.Busy = !refused // a late answer must not reach a pool's next client
		return
	}
	s.state.left.made(sqltext.LeftCounts)
}

// countingQuery finds n rows, and examines fewer than twice as many. Each table is one hexadecimal digit of a row's number.
func countingQuery(n uint64) string {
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
