package state

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A replay runs only the latest assignment of each variable. This file finds the values that also depend on something else.

// cumulative are the variables whose assignment changes only the flags that it names.
var cumulative = []string{"optimizer_switch", "optimizer_trace", "optimizer_trace_features"}

// decideNames are the variables that decide which character set and collation a name in SET NAMES stands for.
var decideNames = []string{"old_mode", "default_collation_for_utf8mb4", "character_set_collations"}

// needsItsScope reports whether the assignment of a user variable depends on sql_mode or a character set.
func needsItsScope(key, text string) bool {
	return strings.HasPrefix(key, "@") &&
		(strings.Contains(text, "`='") || strings.ContainsFunc(key, func(r rune) bool { return r >= utf8.RuneSelf }))
}

// assignsNumber reports whether a statement may give a user variable a number. On MySQL the variable remembers the
// collation_connection of that moment, and has that collation whenever it becomes a string.
func assignsNumber(key, text string) bool {
	if !strings.HasPrefix(key, "@") {
		return false
	}
	_, value, _ := strings.Cut(text, "`=")
	return strings.IndexAny(value, "+-.0123456789") == 0 || strings.HasPrefix(value, "CAST(") ||
		strings.EqualFold(value, "TRUE") || strings.EqualFold(value, "FALSE")
}

// doubtCollation has Verify ask for a recorded number whose scope may give it the wrong collation. An unread variable would
// close the session at a failover, which a collation is not worth.
func (s *State) doubtCollation(key string) {
	if r, ok := s.records[key]; ok {
		r.doubted, s.unverified = true, true
		s.records[key] = r
	}
}

// statements returns what a replay runs for the record. For a number with a collation, the variable itself holds the
// connection's collation meanwhile: SET computes all its values before it assigns one.
func (r record) statements(key string) []string {
	if r.collation == "" {
		return []string{r.text}
	}
	name := userVariable(key)
	there := "SET " + name + "=@@collation_connection,collation_connection=" + sqltext.QuoteName(r.collation)
	back := ",collation_connection=" + name
	if strings.Contains(r.text, "=CAST(NULL ") { // a NULL keeps the collation of the value before it
		return []string{there, "SET " + name + "=0" + back, r.text}
	}
	return []string{there, r.text + back}
}

// assignsNull reports whether a statement sets a user variable to a bare NULL. The variable keeps its earlier type and collation.
func assignsNull(key, text string) bool {
	return strings.HasPrefix(key, "@") && strings.EqualFold(text, "SET "+userVariable(key)+"=NULL")
}

// unreplayable returns the variables to read from the server, because a replay would give them other values once the effect
// is recorded. earlier are the effects of the same statement before it.
func (rec Recorder) unreplayable(x *Statement, e sqltext.Effect, earlier []sqltext.Effect) []string {
	s := rec.state
	records := s.records
	if e.Kind == sqltext.EffUse {
		if s.collatesLikeDatabase() {
			return []string{"collation_connection"}
		}
		return nil
	}
	if e.Kind == sqltext.EffDropDatabase && e.Key != s.db && strings.EqualFold(e.Key, s.db) {
		return []string{sqltext.KeyDatabase} // lower_case_table_names decides
	}
	if e.Kind != sqltext.EffSet && e.Kind != sqltext.EffCapture {
		return nil
	}
	old, again := records[e.Key]
	switch {
	case again && slices.Contains(decideNames, e.Key) && old.seq < max(records["names"].seq, records["charset"].seq):
		return scopeVariables
	case e.Kind == sqltext.EffCapture:
	case again && slices.Contains(cumulative, e.Key) && old.text != e.Text,
		again && assignsNull(e.Key, e.Text) && !assignsNull(e.Key, old.text),
		needsItsScope(e.Key, e.Text) && rec.parsedInOtherScope(x, earlier):
		return []string{e.Key}
	}
	return nil
}

// collatesLikeDatabase reports whether SET CHARACTER SET has given the session the collation of its database. A replay would
// take that of a later database.
func (s *State) collatesLikeDatabase() bool {
	return s.records["charset"].seq > max(s.records["names"].seq, s.records["collation_connection"].seq)
}

// parsedInOtherScope reports whether the server may have read a statement with other settings than a replay would give it.
func (rec Recorder) parsedInOtherScope(x *Statement, earlier []sqltext.Effect) bool {
	if rec.state.scopeUnknown || rec.state.collatesLikeDatabase() {
		return true
	}
	commandSetsScope := slices.ContainsFunc(x.captures, isScopeKey) ||
		slices.ContainsFunc(earlier, func(e sqltext.Effect) bool { return isScopeKey(e.Key) })
	return commandSetsScope || x.Stmt != nil && !slices.Equal(x.Stmt.Scope.Settings, rec.state.Scope().Settings)
}
