package gtid

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/clip"
)

// maxEntries bounds the comma-separated entries of a text.
const maxEntries = 1 << 16

// ErrSyntax matches every error of [Parse], [ParseState] and [ParseID].
var ErrSyntax = errors.New("not a GTID position")

// syntaxError says what is wrong with a text.
type syntaxError string

func (e syntaxError) Error() string        { return string(e) }
func (e syntaxError) Is(target error) bool { return target == ErrSyntax }

func syntaxErrorf(format string, args ...any) error { return syntaxError(fmt.Sprintf(format, args...)) }

// Parse reads a MariaDB position, such as gtid_slave_pos, or a MySQL set. Blank text is the empty set.
// It refuses two entries of one domain. The set that comes with an error is unknown.
func Parse(text string) (Set, error) { return parse(text, position) }

// ParseState is [Parse] for a MariaDB state, such as gtid_binlog_state. It refuses two entries of one domain and server.
func ParseState(text string) (Set, error) { return parse(text, state) }

func parse(text string, mariaDB kind) (s Set, err error) {
	switch {
	case strings.TrimSpace(text) == "":
	case strings.Count(text, ",") >= maxEntries:
		err = syntaxErrorf("more than %d entries", maxEntries)
	case strings.Contains(text, ":"):
		s, err = parseMySQL(text)
	default:
		s, err = parseMariaDB(text, mariaDB)
	}
	if err != nil {
		return Unknown(err), err
	}
	return s, nil
}

// String gives the server's own form, ordered and without blanks. An unknown set gives "unknown", which Parse refuses.
func (s Set) String() string {
	switch {
	case s.err != nil:
		return "unknown"
	case s.kind == mysqlSet:
		return formatMySQL(s.streams)
	}
	return formatMariaDB(s.streams)
}

// brief keeps foreign text in a message short.
func brief(text string) string { return clip.Marked(text, 64+len("…")) }
