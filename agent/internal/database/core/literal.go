package core

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ErrBadLiteral is returned for a replication setting that is too long, is invalid UTF-8, or has control characters.
// Control characters would break the line-oriented master.info.
var ErrBadLiteral = errors.New("text not allowed in a replication setting")

// Longest values of CHANGE MASTER, in bytes, as the server enforces them.
const (
	MaxHostLiteral     = 255
	MaxUserLiteral     = 128
	MaxPasswordLiteral = 96
	MaxPathLiteral     = 511
)

// Quote returns s as an SQL string literal, because CHANGE MASTER takes no placeholders. The result is safe only in
// this package's sessions. There NO_BACKSLASH_ESCAPES makes the quote the only special character, and no multi-byte
// utf8mb4 character contains a quote.
func Quote(s string) (string, error) {
	for _, r := range s {
		if r < 0x20 || r == 0x7f || r == '\uFFFD' {
			return "", fmt.Errorf("%w: it has a control character or is not UTF-8", ErrBadLiteral)
		}
	}
	return "'" + strings.ReplaceAll(s, "'", "''") + "'", nil
}

// QuoteMax is quote for a value of at most limit bytes.
func QuoteMax(what, s string, limit int) (string, error) {
	if len(s) > limit {
		return "", fmt.Errorf("%s: %w: longer than %d bytes", what, ErrBadLiteral, limit)
	}
	q, err := Quote(s)
	if err != nil {
		return "", fmt.Errorf("%s: %w", what, err)
	}
	return q, nil
}

// Literals quotes the values of one statement, and collects the errors.
type Literals struct{ Err error }

func (l *Literals) Quote(what, v string, limit int) string {
	literal, err := QuoteMax(what, v, limit)
	l.Err = errors.Join(l.Err, err)
	return literal
}

func Bit(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

// Seconds gives a duration as the server's decimal seconds.
func Seconds(d time.Duration) string {
	return strconv.FormatFloat(d.Seconds(), 'f', 6, 64)
}
