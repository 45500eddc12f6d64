package outcome

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Text is a client's SQL, with the mode in which its server reads it.
type Text struct {
	SQL  []byte
	Mode sqltext.Mode
}

func (t Text) is(s sqltext.Span, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		return len(word) == s.End-s.Start && bytes.EqualFold(t.SQL[s.Start:s.End], []byte(word))
	})
}

func (t Text) begins(words ...string) bool {
	for s := range t.Mode.FirstStatement(t.SQL) {
		return !s.Conditional && t.is(s, words...)
	}
	return false
}

func (t Text) has(words ...string) bool {
	for s := range t.Mode.FirstStatement(t.SQL) {
		if t.is(s, words...) {
			return true
		}
	}
	return false
}

// plain returns the first statement with one space after each token. It returns "" if that has an executable comment.
func (t Text) plain() string {
	var out []byte
	for s := range t.Mode.FirstStatement(t.SQL) {
		if s.Conditional {
			return ""
		}
		out = append(append(out, t.SQL[s.Start:s.End]...), ' ')
	}
	return string(out)
}

var enablesAutocommit = regexp.MustCompile(`(?i)^SET (SESSION |LOCAL |@@|@@SESSION\.|@@LOCAL\.)?AUTOCOMMIT :?= (1|ON|'ON'|TRUE) $`)

// commits reports whether the text commits the open transaction, and changes nothing else that outlasts its connection.
// A marker could not tell how far DDL, a routine or several statements have come.
func (t Text) commits(info *sqltext.Analysis, autocommit bool) bool {
	if info.Count != 1 || info.Class != sqltext.ClassSession && info.Class != sqltext.ClassBegin {
		return false
	}
	return t.begins("COMMIT", "BEGIN", "START") || !autocommit && enablesAutocommit.MatchString(t.plain())
}

// wrappable reports whether the text is one write that does the same inside a transaction. LOAD DATA and SET STATEMENT are
// left out: the first cannot be repeated, and the second may set a variable that a transaction forbids.
func (t Text) wrappable(info *sqltext.Analysis) bool {
	oneWrite := info.Class == sqltext.ClassDML && info.Count == 1
	seesMarker := info.SeesTrackers || info.Reads&(sqltext.LeftCounts|sqltext.LeftWarnings) != 0
	return oneWrite && !seesMarker && t.begins("INSERT", "UPDATE", "DELETE", "REPLACE", "WITH") &&
		!t.has("DELAYED", "@@in_transaction", "@@session.in_transaction", "@@local.in_transaction", "@@autocommit", "@@session.autocommit", "@@local.autocommit")
}
