package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// The sizes of chunks, in rows.
const (
	firstChunk = 1000
	maxChunk   = 100_000
	maxListed  = 2 * maxChunk // bounds the agent's memory

	chunkTime = 100 * time.Millisecond // what one chunk should take
)

// blockingLimit bounds a read of a table without row versions, because writers and replication wait for it.
var blockingLimit = 2 * time.Second

var (
	errCrowded  = errors.New("a range of keys has too many rows")
	errLongJSON = errors.New("MySQL cannot read a JSON value whose text exceeds max_allowed_packet: raise that variable")
)

// sum is the checksum of some rows.
type sum struct{ Rows, Hash uint64 }

// hash is the expression for a row's checksum. Each column becomes a numeral or N, so no value can pass for NULL or a border,
// no collation applies, and no string grows beyond max_allowed_packet. CRC32 is linear, so two rows that swap values could keep their
// sum. The outer CRC32 prevents that, because it reads decimal digits.
func (t *table) hash() string {
	parts := []string{"','"}
	for _, c := range t.columns {
		value := c.value()
		if c.class != number && c.class != numbered {
			value = "CRC32(" + value + ")"
		}
		if c.nullable {
			value = "IFNULL(" + value + ",'N')"
		}
		parts = append(parts, value)
	}
	if len(t.columns) == 0 {
		return "0"
	}
	return "CRC32(CRC32(CONCAT_WS(" + strings.Join(parts, ",") + ")))"
}

func (t *table) keyed() bool { return len(t.key.columns) > 0 }

func (t *table) from(where string) string {
	from := " FROM " + t.name
	if t.versioned {
		from += " FOR SYSTEM_TIME ALL"
	}
	if t.keyed() {
		from += " FORCE INDEX (" + sqlquote.Name(t.key.index) + ")"
	}
	return from + " WHERE " + where
}

func (t *table) readLimit() time.Duration {
	if t.transactional() {
		return statementLimit
	}
	return blockingLimit
}

// tooSlow explains a read that has timed out, and that no smaller chunk can replace.
func (t *table) tooSlow() error {
	if t.key.unique {
		return fmt.Errorf("even one row cannot be read within %v", t.readLimit())
	}
	return fmt.Errorf("no index divides it into parts that can be read within %v, and a longer read could delay replication: add a primary key", t.readLimit())
}

// border returns the point of the nth row after a point, or the table's end. The derived table spares the skipped rows the expression.
func (t *table) border(ctx context.Context, s *server, after point, n int) (point, error) {
	if !t.keyed() {
		return "", nil
	}
	columns := t.key.list(",", func(_ int, c column) string { return sqlquote.Name(c.name) })
	rows, err := s.rows(ctx, s.within(t.readLimit(),
		fmt.Sprintf("SELECT %s FROM (SELECT %s%s%s LIMIT %d,1) border", t.key.expression(), columns, t.from(t.key.between(after, "")), t.key.order(), n-1)))
	if err != nil || len(rows) == 0 {
		return "", err
	}
	if point(rows[0][0]) == after {
		return "", fmt.Errorf("%s: the index %s returns rows out of order: run CHECK TABLE", s.address, t.key.index)
	}
	return point(rows[0][0]), nil
}

// sumQuery adds the rows' checksums. XOR would miss a pair of equal rows.
func (t *table) sumQuery(where string) string {
	return "SELECT COUNT(*), IFNULL(SUM(" + t.hash() + "),0)" + t.from(where)
}

func (t *table) sum(ctx context.Context, s *server, where string) (sum, error) {
	row, err := s.row(ctx, s.within(t.readLimit(), t.sumQuery(where)))
	if err == nil {
		err = t.readWhole(ctx, s)
	}
	if err != nil {
		return sum{}, err
	}
	return parseSum(row[0], row[1])
}

// readWhole fails if the last statement has read a JSON value as empty, of which MySQL only warns.
func (t *table) readWhole(ctx context.Context, s *server) error {
	if !slices.ContainsFunc(t.columns, func(c column) bool { return c.kind == "json" }) {
		return nil
	}
	count, err := s.row(ctx, "SHOW COUNT(*) WARNINGS")
	if err != nil || count[0] == "0" {
		return err
	}
	warnings, err := s.rows(ctx, "SHOW WARNINGS") // max_error_count may hide some
	if err == nil && (strconv.Itoa(len(warnings)) != count[0] || slices.ContainsFunc(warnings, func(w []string) bool { return w[1] == "1301" })) {
		return fmt.Errorf("%s: %w", s.address, errLongJSON)
	}
	return err
}

func parseSum(rows, hash string) (s sum, err error) {
	if s.Rows, err = strconv.ParseUint(rows, 10, 64); err == nil {
		s.Hash, err = strconv.ParseUint(hash, 10, 64)
	}
	return s, err
}

// listing has the checksum of the rows at each point. A table without a key has only the empty point.
type listing struct {
	order []point
	sums  map[point]sum
}

func (t *table) list(ctx context.Context, s *server, where string) (listing, error) {
	if !t.keyed() {
		all, err := t.sum(ctx, s, where)
		return listing{[]point{""}, map[point]sum{"": all}}, err
	}
	const maxBytes = 16 << 20
	l, bytes := listing{sums: map[point]sum{}}, 0
	var fault error
	err := s.each(ctx, s.within(t.readLimit(), "SELECT "+t.key.expression()+","+t.hash()+t.from(where)+t.key.order()), func(_, row []string) {
		if len(l.order) > maxListed || bytes > maxBytes {
			fault = errCrowded
			return
		}
		one, err := parseSum("1", row[1])
		p := point(row[0])
		was, known := l.sums[p]
		if !known {
			l.order, bytes = append(l.order, p), bytes+len(p)
		}
		l.sums[p], fault = sum{was.Rows + 1, was.Hash + one.Hash}, cmp.Or(fault, err)
	})
	if err == nil {
		err = t.readWhole(ctx, s)
	}
	return l, cmp.Or(err, fault)
}

// nextSize returns the size of the next chunk, after one of size rows took so long.
func nextSize(size int, took time.Duration) int {
	return max(1, min(int(int64(size)*int64(chunkTime)/int64(max(took, 1))), 8*size, maxChunk))
}
