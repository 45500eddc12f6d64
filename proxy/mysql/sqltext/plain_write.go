package sqltext

// PlainlyLogs reports whether a statement of the text is, by its own words, one that a server writes to its binary log. The
// writes of routines and of dynamic SQL do not show. temporary takes the key of an EffTempTable: a statement whose first table
// is temporary does not count.
func (m Mode) PlainlyLogs(text []byte, temporary func(key string) bool) bool {
	c := classifier{lexer: lexer{text: text, mode: m}}
	created := map[string]bool{}
	for c.advance(); c.tok.kind != tokEnd; c.advance() {
		if c.atEnd() {
			continue
		}
		words := classifier{lexer: c.lexer, tok: c.tok}
		c.cur = statement{}
		c.statement()
		c.finish()
		for _, e := range c.cur.effects {
			if e.Kind == EffTempTable {
				created[e.Key] = true
			}
		}
		if c.out.Leaves&LeftSequence != 0 || words.logs(c.cur.class, func(key string) bool { return created[key] || temporary(key) }) {
			return true
		}
	}
	return false
}

// logs judges the statement that starts at the current token, and has that class.
func (c *classifier) logs(class Class, temporary func(string) bool) bool {
	first := c.upper()
	c.advance()
	switch first {
	case "INSERT", "REPLACE", "UPDATE", "DELETE", "TRUNCATE", "ALTER":
	case "LOAD":
		c.skipPast("INTO")
	case "CREATE", "DROP":
		for c.accept("OR", "REPLACE", "UNIQUE") {
		}
		if c.is("TEMPORARY") || c.is("PREPARE") {
			return false
		}
		if c.is("INDEX") {
			c.skipPast("ON")
		} else if first == "CREATE" {
			return true
		}
	case "GRANT", "REVOKE", "RENAME":
		return true
	case "ANALYZE", "OPTIMIZE", "REPAIR", "FLUSH":
		for ; !c.atEnd(); c.advance() {
			if c.accept("LOCAL", "NO_WRITE_TO_BINLOG", "LOGS", "LOCK", "EXPORT") {
				return class == ClassDML
			}
		}
		return class >= ClassDML
	case "SET":
		if c.is("STATEMENT") {
			c.skipPast("FOR")
			return c.logs(class, temporary)
		}
		return c.is("PASSWORD") || c.is("DEFAULT")
	default:
		return class == ClassDML
	}
	for c.accept("LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK", "IGNORE", "INTO", "FROM", "TABLE", "IF", "EXISTS") {
	}
	for temporary(tableKey(c.name())) {
		if !c.isOther(',') {
			return false
		}
		c.advance()
	}
	return true
}

// skipPast steps behind the statement's next word of that name, or to its end.
func (c *classifier) skipPast(word string) {
	for !c.atEnd() && !c.accept(word) {
		c.advance()
	}
}
