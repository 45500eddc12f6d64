package sqltext

import (
	"slices"
	"strings"
)

// maxNames bounds each list of names that is kept for one text.
const maxNames = 64

func appendName(names []string, name string) []string {
	if len(names) == maxNames || slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// inherits reports whether a value that is read here comes from an earlier command. An earlier
// write in the same text may have set the value, and a definition reads nothing.
func (c *classifier) inherits() bool { return c.out.Class < ClassDML && !c.cur.ddl }

func (c *classifier) readsInsertID() {
	c.reads(LeftInsertID)
	if c.inherits() && c.out.Leaves&LeftInsertID == 0 {
		c.reads(LeftReportedID)
	}
}

func (c *classifier) readsWarnings() {
	if c.out.Class == ClassSession {
		c.reads(LeftWarnings)
	}
}

func isTracker(name string) bool {
	return name == "session_track_state_change" || name == "session_track_transaction_info" || name == "session_track_system_variables"
}

// variableName returns the name of the current system variable, without its scope.
func (c *classifier) variableName() string {
	name := LowerASCII(c.text[c.tok.start:c.tok.end])
	return strings.Trim(name[strings.LastIndexAny(name, "@.")+1:], "`\"")
}

// ReplaceVariable replaces each use of a system variable in a text. name is in lower case.
func (m Mode) ReplaceVariable(text []byte, name string, by func(written string) string) string {
	var out strings.Builder
	c, done := classifier{lexer: lexer{text: text, mode: m}}, 0
	for c.advance(); c.tok.kind != tokEnd; c.advance() {
		if c.tok.kind == tokSysVar && c.variableName() == name {
			out.Write(text[done:c.tok.start])
			out.WriteString(by(string(text[c.tok.start:c.tok.end])))
			done = c.tok.end
		}
	}
	out.Write(text[done:])
	return out.String()
}

// systemVariable consumes a system variable in an expression.
func (c *classifier) systemVariable() {
	switch name := c.variableName(); name {
	case "warning_count", "error_count":
		c.readsWarnings()
	case "last_gtid":
		if c.inherits() {
			c.reads(LeftGTID)
		}
	case "read_only", "super_read_only":
		c.out.SeesFence = true
	case "last_insert_id", "identity":
		c.readsInsertID()
	default:
		c.out.SeesTrackers = c.out.SeesTrackers || isTracker(name)
	}
	c.advance()
}

// show reads what follows SHOW.
func (c *classifier) show() {
	c.raise(ClassRead)
	c.out.Announces = true
	if c.accept("GLOBAL") {
		c.cur.counting.show(c.upper())
		c.out.SeesFence = c.out.SeesFence || c.is("VARIABLES")
		return
	}
	c.accept("SESSION", "LOCAL", "FULL")
	c.cur.counting.show(c.upper())
	switch c.upper() {
	case "WARNINGS", "ERRORS", "COUNT":
		c.readsWarnings()
	case "VARIABLES":
		c.out.SeesTrackers, c.out.SeesFence = true, true
	case "SLAVE", "REPLICA", "ALL":
		c.out.SeesFence = true
	}
}

// sequence returns the quoted name that follows "(" or VALUE FOR, or "". It consumes nothing.
func (c *classifier) sequence() string {
	ahead := classifier{lexer: c.lexer}
	ahead.advance()
	ahead.accept("FOR")
	switch qualifier, name := ahead.name(); {
	case name == "":
		return ""
	case qualifier == "":
		return QuoteName(name)
	default:
		return QuoteName(qualifier) + "." + QuoteName(name)
	}
}
