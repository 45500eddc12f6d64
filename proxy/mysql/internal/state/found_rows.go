package state

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// No statement assigns FOUND_ROWS(). So the session keeps the number, and counts as many rows of constants when the client asks
// on a connection that lacks it. That serves every form of the question, and costs about what the client's own count did.

const foundRowsQuery = "SELECT CAST(FOUND_ROWS() AS BINARY) LIMIT 1"

// foundRows tracks FOUND_ROWS(), which unlike ROW_COUNT() outlasts most statements. It is lost if it is neither cached nor on the
// connection. The zero value is a session without a query, for which the value is undefined.
type foundRows struct {
	defined bool // a statement of the session has set the count
	// FOUND_ROWS() on the current connection gives the client's count, unless a query of the proxy has overwritten it (Conn.Recounted).
	onServer   bool
	cached     bool // n holds the count, so it survives a change of connection
	wanted     bool // the client has used SQL_CALC_FOUND_ROWS or has asked, so the value is worth a query
	fromLatest bool // the count comes from the latest statement, whose ROW_COUNT() is -1
	n          uint64
}

// MaxFoundRows bounds the rows that a server counts again.
const MaxFoundRows = 1 << 24

// on reports whether b gives the right value.
func (f *foundRows) on(b *backend.Conn) bool { return !f.defined || f.onServer && !b.Recounted }

// putOn records that b has got the right value.
func (f *foundRows) putOn(b *backend.Conn) { f.onServer, b.Recounted = true, false }

// unread reports whether the value is worth reading before the session leaves its connection.
func (f *foundRows) unread() bool { return f.wanted && f.onServer && !f.cached }

// foundBy returns the value after a command that has set it.
func foundBy(x *Statement) foundRows {
	single := x.Err == nil && x.Info.Count == 1
	return foundRows{
		defined: true, wanted: x.Info.CalcFoundRows && x.Err == nil, n: uint64(x.Rows),
		fromLatest: single && x.Last.Affected == 0 && (x.Rows > 0 || x.Info.Class == sqltext.ClassRead),
		cached:     single && x.Info.Counts.FoundRows == sqltext.FoundSetToRows && x.Cmd.Complete && !x.Cursor && x.Rows <= MaxFoundRows,
	}
}

// note records an answered command.
func (f *foundRows) note(x *Statement, b *backend.Conn) {
	effect := x.Info.Counts.FoundRows
	if x.Info.Leaves&sqltext.LeftCounts == 0 {
		return
	}
	setByWrite := effect == sqltext.FoundSetOnMySQL && x.Info.Count == 1 && x.Last.Affected > 0
	presumablyQueried := x.Info.Opaque && (x.Rows > 0 || x.Results > x.Info.Count || x.Info.Executes != "")
	sets := effect >= sqltext.FoundSetToRows || setByWrite || presumablyQueried
	switch {
	case effect == sqltext.FoundKept, effect == sqltext.FoundSetOnMySQL && b.MariaDB:
		f.fromLatest = false
	case sets && x.Err == nil, f.on(b):
		*f = foundBy(x)
		f.putOn(b)
	default: // the connection has a new value or a wrong one
		*f = foundRows{defined: true}
	}
}

// save keeps the answer of a connection that had the right value.
func (f *foundRows) save(value []byte) {
	n, err := strconv.ParseUint(string(value), 10, 64)
	f.defined, f.n, f.cached = true, n, err == nil
}

// read runs a query whose first column is FOUND_ROWS(), and saves that. If b lacks the value, the row gets any saved one.
func (f *foundRows) read(b *backend.Conn, query string, columns int, timeout time.Duration) ([][]byte, error) {
	right := f.on(b)
	row, err := b.QueryRow(query, columns, timeout)
	f.onServer = false
	if err == nil && right {
		f.save(row[0])
	} else if err == nil && f.cached {
		row[0] = strconv.AppendUint(nil, f.n, 10)
	}
	return row, err
}

// saveFoundRows reads the count of SQL_CALC_FOUND_ROWS. It returns only errors of the connection.
func (in Inspector) saveFoundRows() error {
	s, b := in.state, in.conn
	f := &s.found
	if !f.unread() {
		return nil
	}
	if !in.usable() || b.Severed(in.gate) || !f.on(b) {
		f.wanted = false
		return nil
	}
	s.left.lose(sqltext.LeftCounts)
	if b.MySQL8 {
		s.left.lose(sqltext.LeftWarnings)
	}
	if _, err := f.read(b, foundRowsQuery, 1, in.questionTimeout()); !isRefusal(err) {
		return err
	}
	return nil // the count is lost
}

// restoreFoundRows gives the connection the saved count, if the command needs it. After a failure the count stays lost.
func (rs Restorer) restoreFoundRows(x *Statement) {
	s := rs.state
	f, use := &s.found, x.Info.Counts
	f.wanted = f.wanted || use.ReadsFoundRows
	needed := use.ReadsFoundRows && !f.on(rs.conn) || use.ReadsRowCount && f.fromLatest && s.left.lost&sqltext.LeftCounts != 0
	if !needed || x.hasCount || !f.cached || f.n > MaxFoundRows {
		return
	}
	s.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	if _, err := rs.conn.Query(CountingQuery(f.n), 1, s.cfg.ReadTimeout); err != nil {
		s.cfg.Log.Debug("cannot restore FOUND_ROWS()", "address", rs.conn.Primary.Address, "error", err)
		_, refused := errors.AsType[*packet.Error](err)
		rs.conn.Busy = !refused // a late answer must not reach a pool's next client
		return
	}
	f.putOn(rs.conn)
	if f.fromLatest {
		s.left.made(sqltext.LeftCounts)
	}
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
