package sqltext

import (
	"slices"
	"strings"
)

// body scans the rest of a statement for writes and effects.
func (c *classifier) body() {
	for !c.atEnd() {
		c.bodyToken()
	}
}

// bodyToken classifies and consumes the current token.
func (c *classifier) bodyToken() {
	switch c.tok.kind {
	case tokUserVar:
		name := c.tok
		c.advance()
		if c.tok.kind == tokAssign {
			c.effect(EffCapture, userVarKey(c.text[name.start:name.end]), "")
		} else if c.inherits() {
			c.out.Variables = appendName(c.out.Variables, userVarKey(c.text[name.start:name.end]))
		}
	case tokSysVar:
		c.systemVariable()
	case tokWord:
		c.bodyWord()
	case tokQuoted, tokString:
		name, quoted := c.tok, c.isQuotedName()
		c.advance()
		if quoted && c.isOther('(') {
			c.unknownCall(name) // `f`(): a stored function
		}
	case tokOther:
		c.cur.counting.sign(c.text[c.tok.start])
		dot := c.text[c.tok.start] == '.'
		c.advance()
		if dot && (c.tok.kind == tokWord || c.isQuotedName()) {
			c.qualified()
		}
	default:
		c.advance()
	}
}

// qualified consumes the name after a dot. That name is never a keyword. Before a parenthesis, it
// names a stored function.
func (c *classifier) qualified() {
	name := c.tok
	c.out.SeesTrackers = c.out.SeesTrackers || c.is("SESSION_VARIABLES") || c.is("SYSTEM_VARIABLES")
	c.out.SeesFence = c.out.SeesFence || c.is("GLOBAL_VARIABLES") || c.is("SESSION_VARIABLES") || c.is("SYSTEM_VARIABLES")
	if c.is("CURRVAL") {
		c.reads(LeftSequence)
	}
	if c.is("NEXTVAL") {
		c.out.Leaves |= LeftSequence
		c.mayWrite()
	}
	c.advance()
	if c.isOther('(') {
		c.unknownCall(name)
	}
}

// reads notes that the text needs a value from an earlier command, unless the text itself has left that value.
func (c *classifier) reads(which Leftover) { c.out.Reads |= which &^ c.out.Leaves }

// mayWrite records an expression that may write.
func (c *classifier) mayWrite() {
	if c.cur.class < ClassDML { // DML stays DML when it calls a function
		c.raise(ClassWrite)
	}
}

// unknownCall records a call of a function that is not known to be built in.
func (c *classifier) unknownCall(name token) {
	if f := unquote(c.text[name.start:name.end]); !c.cur.ddl && !c.functions[strings.ToUpper(f)] {
		c.mayWrite()
		c.runs("function " + f)
	}
}

// runs records the first cause of invisible changes to the session.
func (c *classifier) runs(what string) {
	if c.out.Unseen == "" {
		c.out.Unseen = Abbreviate(what)
	}
}

// noArguments reports whether "()" comes next, and consumes nothing. In CREATE TABLE found_rows (id INT) the name is no call.
func (c *classifier) noArguments() bool {
	if !c.isOther('(') {
		return false
	}
	ahead := c.lexer
	next := ahead.next()
	return next.kind == tokOther && c.text[next.start] == ')'
}

// bodyWord classifies and consumes a word inside a statement.
func (c *classifier) bodyWord() {
	word := c.upper()
	if (word == "NEXTVAL" || word == "SETVAL" || word == "LASTVAL") && c.serverLacks(c.upperBytes()) {
		c.call()
		return
	}
	c.out.Returning = c.out.Returning || word == "RETURNING"
	c.cur.counting.word(word)
	switch word {
	case "FOR":
		c.advance()
		if c.is("UPDATE") || c.is("SHARE") {
			c.raise(ClassWrite)
		}
	case "FOUND_ROWS":
		c.advance()
		if c.noArguments() {
			c.readsFoundRows()
		}
	case "ROW_COUNT":
		c.advance()
		if c.noArguments() {
			c.readsRowCount()
		}
	case "LASTVAL", "PREVIOUS":
		c.advance()
		if c.isOther('(') || c.is("VALUE") {
			c.reads(LeftSequence)
			if name := c.sequence(); name != "" && c.inherits() && !slices.Contains(c.advanced, name) {
				c.out.Sequences = appendName(c.out.Sequences, name)
			}
		}
	case "NEXTVAL":
		c.out.Leaves |= LeftSequence
		c.raise(ClassWrite)
		c.advance()
		c.advanced = appendName(c.advanced, c.sequence())
	case "LOCK", "SETVAL":
		c.raise(ClassWrite)
		c.advance()
	case "NEXT":
		c.advance()
		if c.is("VALUE") {
			c.out.Leaves |= LeftSequence
			c.raise(ClassWrite)
			c.advanced = appendName(c.advanced, c.sequence())
		}
	case "RETURNING":
		c.out.Leaves |= LeftInsertID
		c.advance()
	case "LAST_INSERT_ID":
		c.advance()
		if c.noArguments() {
			c.readsInsertID()
		} else if c.isOther('(') {
			c.out.Leaves |= LeftInsertID
		}
	case "INTO":
		c.advance()
		c.into()
	case "AS", "WITH":
		c.advance()
		c.accept("RECURSIVE")
		if c.isQuotedName() || c.tok.kind == tokWord && !c.is("SELECT") {
			c.advance() // an alias or a common table expression, perhaps with columns, or a type
		}
	case "GET_LOCK":
		c.raise(ClassWrite)
		c.advance()
		c.out.Locks = append(c.out.Locks, c.lockArgument())
		c.effect(EffUserLock, c.lockName(), "")
	case "SQL_CALC_FOUND_ROWS":
		c.out.CalcFoundRows = true
		c.advance()
	case "GLOBAL_VARIABLES", "SESSION_VARIABLES", "SYSTEM_VARIABLES":
		c.out.SeesFence = true
		c.call()
	case "RELEASE_LOCK":
		c.out.Unlocks++
		c.advance()
		if name := c.lockName(); name != "" {
			c.effect(EffUserUnlock, name, "")
		}
	case "RELEASE_ALL_LOCKS":
		c.out.Unlocks, c.out.UnlocksAll = c.out.Unlocks+1, true
		c.advance()
		c.effect(EffUserUnlockAll, "", "")
	default:
		c.call()
	}
}

// call consumes a word and checks whether it calls an unknown function.
func (c *classifier) call() {
	name, word := c.tok, c.upperBytes()
	c.advance()
	if c.isOther('(') && (!notCalls[string(word)] && !pureFunctions[string(word)] || c.serverLacks(word)) {
		c.unknownCall(name)
	}
}

// serverLacks reports whether a built-in name is free for a stored function on this server.
func (c *classifier) serverLacks(word []byte) bool {
	harmless, listed := c.functions[string(word)]
	return listed && !harmless
}

// into reads what follows INTO: user variables, a file, or the table of an INSERT.
func (c *classifier) into() {
	c.raise(ClassDML)
	if c.tok.kind == tokUserVar || c.is("OUTFILE") || c.is("DUMPFILE") {
		c.raise(ClassWrite)
		c.cur.neverCommits = c.cur.neverCommits && c.tok.kind == tokUserVar // no rollback removes a file
	}
	for c.tok.kind == tokUserVar {
		c.effect(EffCapture, userVarKey(c.text[c.tok.start:c.tok.end]), "")
		c.advance()
		if !c.isOther(',') {
			return
		}
		c.advance()
	}
}

// lockName returns the first argument of the current call, or "" if the argument is not a literal.
func (c *classifier) lockName() string {
	if !c.isOther('(') {
		return ""
	}
	ahead := c.lexer
	arg, after := ahead.next(), ahead.next()
	if arg.kind != tokString || after.kind != tokOther || c.text[after.start] != ',' && c.text[after.start] != ')' {
		return ""
	}
	return LowerASCII([]byte(unquote(c.text[arg.start:arg.end])))
}

// userVarKey is the key of a user variable, "@" and its name in lower case, from the text of its token.
func userVarKey(token []byte) string {
	return "@" + LowerASCII([]byte(unquote(token[1:])))
}
