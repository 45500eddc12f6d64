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
	return rec.state.scopeUnknown || rec.state.collatesLikeDatabase() || slices.ContainsFunc(x.captures, isScopeKey) ||
		slices.ContainsFunc(earlier, func(e sqltext.Effect) bool { return isScopeKey(e.Key) }) ||
		x.Stmt != nil && !slices.Equal(x.Stmt.Scope.Settings, rec.state.Scope().Settings)
}
