package compare

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// key is the leading columns of the index along which a table is divided. It need not be unique, and may have no column.
type key struct {
	index   string
	columns []column
	unique  bool
}

// A point is a value of a key: for each column "x" and its bytes in hex, or "N" for NULL, with commas between them.
// As the border of a range, the empty point is the table's start or end.
type point string

var (
	validPoint = regexp.MustCompile(`^((N|x([0-9A-F]{2})*)(,|$))*$`)
	numeral    = regexp.MustCompile(`^-?[0-9.]+(e[-+]?[0-9]+)?$`)
)

func (k key) list(separator string, f func(i int, c column) string) string {
	parts := make([]string, len(k.columns))
	for i, c := range k.columns {
		parts[i] = f(i, c)
	}
	return strings.Join(parts, separator)
}

func (k key) names() string { return k.list(", ", func(_ int, c column) string { return c.name }) }

// fits reports whether a point from outside can be one of this key.
func (k key) fits(p point) bool {
	return p == "" || validPoint.MatchString(string(p)) && strings.Count(string(p), ",")+1 == len(k.columns)
}

// expression yields a row's point.
func (k key) expression() string {
	return "CONCAT_WS(','," + k.list(",", func(_ int, c column) string { return "IFNULL(CONCAT('x',HEX(CONCAT(" + c.value() + "))),'N')" }) + ")"
}

func (k key) order() string {
	return " ORDER BY " + k.list(",", func(_ int, c column) string {
		if c.descending {
			return sqlquote.Name(c.name) + " DESC"
		}
		return sqlquote.Name(c.name)
	})
}

// value returns the bytes of a point's column i.
func (p point) value(i int) (value string, isNull bool) {
	digits, ok := strings.CutPrefix(strings.Split(string(p), ",")[i], "x")
	raw, err := hex.DecodeString(digits)
	return string(raw), !ok || err != nil
}

func (c column) literal(value string) string {
	switch {
	case c.class == text:
		return fmt.Sprintf("_%s X'%x'", c.charset, value) // takes the column's collation
	case c.class == binary:
		return fmt.Sprintf("X'%x'", value)
	case c.class == printed || !numeral.MatchString(value):
		return quote(value)
	case c.class == float && !strings.Contains(value, "e"):
		return value + "e0"
	}
	return value
}

func (c column) equals(value string, isNull bool) string {
	if isNull {
		return sqlquote.Name(c.name) + " IS NULL"
	}
	return sqlquote.Name(c.name) + "=" + c.literal(value)
}

// beyond is the condition for greater or for smaller values. NULL is the smallest.
func (c column) beyond(value string, isNull, greater bool) (condition string) {
	name := sqlquote.Name(c.name)
	switch at, err := strconv.Atoi(value); {
	case isNull && greater:
		return name + " IS NOT NULL"
	case isNull:
		return "FALSE"
	case c.members > 0 && err == nil: // an index on an ENUM serves no inequality
		var members []string
		for n := range c.members + 1 {
			if n != at && n > at == greater {
				members = append(members, strconv.Itoa(n))
			}
		}
		condition = "FALSE"
		if len(members) > 0 {
			condition = name + " IN (" + strings.Join(members, ",") + ")"
		}
	case greater:
		condition = name + ">" + c.literal(value)
	default:
		condition = name + "<" + c.literal(value)
	}
	if c.nullable && !greater {
		return "(" + condition + " OR " + name + " IS NULL)"
	}
	return condition
}

// at is the condition for the rows at any of the points.
func (k key) at(points ...point) string {
	terms := make([]string, len(points))
	for n, p := range points {
		terms[n] = k.list(" AND ", func(i int, c column) string { return c.equals(p.value(i)) })
	}
	return strings.Join(terms, " OR ")
}

// past is the condition for the rows after or before p. A comparison of row constructors would not use the index.
func (k key) past(p point, after bool) string {
	equal := ""
	return k.list(" OR ", func(i int, c column) string {
		value, isNull := p.value(i)
		term := equal + c.beyond(value, isNull, after != c.descending)
		equal += c.equals(value, isNull) + " AND "
		return term
	})
}

// between is the condition for the rows after one point, up to and including another.
func (k key) between(after, upTo point) string {
	condition := "TRUE"
	if after != "" {
		condition = "(" + k.past(after, true) + ")"
	}
	if upTo != "" {
		condition += " AND (" + k.past(upTo, false) + " OR " + k.at(upTo) + ")"
	}
	return condition
}

// show spells a point for an operator.
func (k key) show(p point) string {
	if p == "" {
		return ""
	}
	return clip.Marked(k.list(", ", func(i int, c column) string {
		switch value, isNull := p.value(i); {
		case isNull:
			return "NULL"
		case c.class == binary || !utf8.ValidString(value) || strings.ContainsFunc(value, func(r rune) bool { return !strconv.IsPrint(r) }):
			return fmt.Sprintf("X'%X'", value)
		case c.class == text || c.class == printed:
			return quote(value)
		default:
			return value
		}
	}), api.MaxCompareKey-len("..."))
}
