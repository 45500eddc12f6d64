package dump

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

const maxName = 64 // characters

// Name is a table, or a whole database if Table is empty.
type Name struct{ Database, Table string }

const namePart = "([^.`]+|`(?:[^`]|``)+`)"

var namePattern = regexp.MustCompile(`^` + namePart + `(?:\.` + namePart + `)?$`)

// ParseName reads DB or DB.TABLE. A part with a dot or a backtick is written in backticks, as in SQL.
func ParseName(text string) (Name, error) {
	parts := namePattern.FindStringSubmatch(text)
	if parts == nil {
		return Name{}, errors.New("want DB or DB.TABLE, with backticks around a part that has a dot")
	}
	for i, part := range parts[1:] {
		if strings.HasPrefix(part, "`") {
			part = sqlquote.Unquote(part)
		}
		if utf8.RuneCountInString(part) > maxName || strings.HasSuffix(part, " ") || !utf8.ValidString(part) {
			return Name{}, errors.New("a name has at most 64 characters of UTF-8, and ends with no space")
		}
		parts[1+i] = part
	}
	return Name{parts[1], parts[2]}, nil
}

// String gives the form that ParseName reads.
func (n Name) String() string {
	part := func(name string) string {
		if strings.ContainsAny(name, ".` ") {
			return sqlquote.Name(name)
		}
		return name
	}
	if n.Table == "" {
		return part(n.Database)
	}
	return part(n.Database) + "." + part(n.Table)
}

func (n Name) sql() string {
	if n.Table == "" {
		return sqlquote.Name(n.Database)
	}
	return sqlquote.Name(n.Database) + "." + sqlquote.Name(n.Table)
}
