package sqltext

// classifier reads the statements of one text.
type classifier struct {
	lexer
	tok        token
	functions  map[string]bool // further functions that are known to change nothing
	out        Analysis
	cur        statement
	autocommit bool     // a SET autocommit was met
	ended      bool     // the previous statement has ended its transaction, so a write may commit by itself
	advanced   []string // sequences that the text has advanced
	upperBuf   [32]byte
}

// Classify analyses text. It never fails: an unknown statement is a write. truncated means that
// text is only the start of the command. functions has upper-case names: true for a stored function
// that changes nothing, and false for one of MissingFunctions.
func (m Mode) Classify(text []byte, truncated bool, functions map[string]bool) *Analysis {
	c := classifier{lexer: lexer{text: text, mode: m}, functions: functions}
	c.advance()
	for {
		for c.tok.kind == tokSemicolon {
			c.advance()
		}
		if c.tok.kind == tokEnd {
			break
		}
		c.cur = statement{}
		c.statement()
		c.finish()
	}
	if c.doubtful { // any statements may follow the quote's true end
		c.runs("a query with ambiguous quotes")
		c.out.Dynamic, c.out.CountedOn = true, true
	}
	if c.broken || truncated || c.autocommit && c.out.Count > 1 {
		c.out.Class = ClassWrite
	}
	if c.broken || truncated || c.autocommit {
		c.out.NeverCommits = false
	}
	if truncated || c.out.Count != 1 {
		c.out.Kill = nil
	}
	c.out.CountedOn = c.out.CountedOn || c.out.Opaque || c.autocommit || c.out.Effects != nil
	return &c.out
}

// finish steps to the end of the current statement and adds it to the result.
func (c *classifier) finish() {
	for c.tok.kind != tokSemicolon && c.tok.kind != tokEnd {
		c.advance()
	}
	c.out.Class = max(c.out.Class, c.cur.class)
	c.out.CountedOn = c.out.CountedOn || c.cur.class == ClassBegin
	if c.cur.effects != nil || c.out.Effects != nil {
		for len(c.out.Effects) < c.out.Count {
			c.out.Effects = append(c.out.Effects, nil)
		}
		c.out.Effects = append(c.out.Effects, c.cur.effects)
	}
	for _, e := range c.cur.effects {
		c.mode = c.mode.within(e)
	}
	if c.cur.ends {
		c.out.ends |= 1 << c.out.Count
	}
	c.out.NeverCommits = c.cur.neverCommits && (c.out.NeverCommits || c.out.Count == 0) && !c.ended
	c.ended = c.cur.ends
	c.out.Leaves |= LeftCounts
	c.finishCounts()
	c.out.Count++
}

func (c *classifier) advance() { c.tok = c.next() }

// upper returns the current word in upper case, or "" for another token. A word longer than any
// keyword gives "?".
func (c *classifier) upper() string {
	if c.tok.kind != tokWord {
		return ""
	}
	return string(c.upperBytes())
}

func (c *classifier) upperBytes() []byte {
	n := c.tok.end - c.tok.start
	if n > len(c.upperBuf) {
		return []byte{'?'}
	}
	b := c.upperBuf[:n]
	for i, ch := range c.text[c.tok.start:c.tok.end] {
		if ch >= 'a' && ch <= 'z' {
			ch -= 'a' - 'A'
		}
		b[i] = ch
	}
	return b
}

// is reports whether the current token is the given word.
func (c *classifier) is(word string) bool {
	return c.tok.kind == tokWord && c.tok.end-c.tok.start == len(word) && string(c.upperBytes()) == word
}

// accept steps over the current token if it is one of the given words.
func (c *classifier) accept(words ...string) bool {
	for _, w := range words {
		if c.is(w) {
			c.advance()
			return true
		}
	}
	return false
}

func (c *classifier) isOther(b byte) bool { return c.tok.kind == tokOther && c.text[c.tok.start] == b }

func (c *classifier) atEnd() bool { return c.tok.kind == tokEnd || c.tok.kind == tokSemicolon }

func (c *classifier) raise(to Class) { c.cur.class = max(c.cur.class, to) }

func (c *classifier) effect(kind effectKind, key, text string) {
	if c.doubtful && (kind == EffSet || kind == EffOneShot || kind == EffPrepare) { // a replay could repeat further statements
		kind, key, text = EffPin, "", "it has run a SET or PREPARE with ambiguous quotes"
	}
	c.cur.effects = append(c.cur.effects, Effect{kind, key, text})
}

// isQuotedName reports whether the current token can be a name in quotes. Double quotes count in any mode, because MySQL
// does not report ANSI_QUOTES. Without that mode, a string in the place of a name is a syntax error and has no effect.
func (c *classifier) isQuotedName() bool {
	return c.tok.kind == tokQuoted || c.tok.kind == tokString && c.text[c.tok.start] == '"'
}

// isName reports whether the current token can be a name. In a doubtful quote, the name is unknown.
func (c *classifier) isName() bool {
	return c.tok.kind == tokWord || c.tok.kind == tokNumber || c.isQuotedName() && !c.doubtful
}

// name reads an identifier and returns its last two parts without quotes.
func (c *classifier) name() (qualifier, name string) {
	for {
		if !c.isName() {
			return qualifier, ""
		}
		name = unquote(c.text[c.tok.start:c.tok.end])
		c.advance()
		if !c.isOther('.') {
			return qualifier, name
		}
		qualifier = name
		c.advance()
	}
}

// tableKey is the key of a table in effects: "db.table" or ".table".
func tableKey(qualifier, name string) string {
	return LowerASCII([]byte(qualifier)) + "." + LowerASCII([]byte(name))
}

// swallow takes the whole rest of the text as part of the current statement: semicolons inside a stored program
// end nothing.
func (c *classifier) swallow() {
	for c.tok.kind != tokEnd {
		c.advance()
	}
	c.raise(ClassWrite)
}

// compound takes the rest of the text as a compound statement, which is executed at once.
func (c *classifier) compound() {
	c.swallow()
	c.out.Opaque, c.out.Dynamic = true, true
	c.runs("a compound statement")
}

// statement classifies the statement that starts at the current token.
func (c *classifier) statement() {
	for c.isOther('(') {
		c.advance()
	}
	if c.tok.conditional && c.hasPlainTokens() {
		// The statement starts in an executable comment and continues outside. Its meaning depends
		// on the server's version.
		c.raise(ClassWrite)
	}
	first := c.upper()
	c.cur.counting.begin(first)
	if !c.tok.conditional {
		c.cur.ends, c.cur.neverCommits = transactionRole(first)
	}
	if c.statementByWord(first) {
		return
	}
	// An unknown statement, or a label.
	label := c.tok.kind == tokWord || c.isQuotedName()
	c.advance()
	if label && c.isOther(':') {
		c.compound()
	}
	c.cur.ddl = true
	c.raise(ClassWrite)
	c.body()
}

// transactionRole says what a statement with this first word does to an open transaction, unless later words say otherwise.
// Stored functions and triggers cannot commit.
func transactionRole(first string) (ends, neverCommits bool) {
	switch first {
	case "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "VALUES", "TABLE", "DO", "SHOW", "SAVEPOINT", "RELEASE",
		"USE", "PREPARE", "DEALLOCATE":
		return false, true
	case "ROLLBACK":
		return true, true
	case "COMMIT", "CREATE", "DROP", "ALTER", "RENAME", "TRUNCATE", "LOCK", "FLUSH", "GRANT", "REVOKE", "OPTIMIZE", "REPAIR", "CHECK":
		return true, false
	}
	return false, false
}

// hasPlainTokens reports whether the rest of the current statement has a token outside of executable comments.
func (c *classifier) hasPlainTokens() bool {
	ahead := c.lexer
	for {
		switch t := ahead.next(); {
		case t.kind == tokEnd, t.kind == tokSemicolon:
			return false
		case !t.conditional:
			return true
		}
	}
}

// statementByWord classifies a statement by its first word. For an unknown word it reports false
// and does not advance.
func (c *classifier) statementByWord(first string) bool {
	switch first {
	case "SELECT", "VALUES", "TABLE":
		c.raise(ClassRead)
		c.advance()
		c.body()
	case "INSERT", "REPLACE":
		c.raise(ClassDML)
		c.advance()
		for c.accept("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO") {
		}
		c.name() // a table with a column list is not a call
		c.body()
	case "UPDATE", "DELETE":
		c.raise(ClassDML)
		c.advance()
		c.body()
	case "LOAD":
		c.raise(ClassDML)
		c.variables()
	case "BEGIN":
		c.advance()
		c.accept("WORK")
		if !c.atEnd() {
			c.compound() // BEGIN NOT ATOMIC, or Oracle's BEGIN ... END
		}
		c.raise(ClassBegin)
	case "START":
		c.advance()
		if c.accept("TRANSACTION") {
			c.raise(ClassBegin)
		} else {
			c.raise(ClassWrite)
		}
	case "COMMIT", "ROLLBACK":
		c.advance()
		c.endTransaction()
	case "SET":
		c.advance()
		c.set()
	case "SHOW", "DESCRIBE", "DESC", "EXPLAIN", "ANALYZE", "HELP", "CHECKSUM", "DO", "WITH":
		c.readLike(first)
	case "USE":
		c.advance()
		if _, db := c.name(); db != "" {
			c.effect(EffUse, db, "")
		}
	case "CREATE", "DROP", "ALTER", "RENAME", "LOCK", "UNLOCK", "FLUSH", "HANDLER", "BACKUP", "XA", "CALL", "EXECUTE",
		"PREPARE", "DEALLOCATE", "KILL", "SAVEPOINT", "RELEASE", "GET":
		c.sessionBound(first)
	case "IF", "CASE", "LOOP", "WHILE", "REPEAT", "FOR", "DECLARE":
		c.compound()
	default:
		c.out.Announces = c.out.Announces || first == "OPTIMIZE" || first == "REPAIR"
		return false
	}
	return true
}

// endTransaction reads what follows COMMIT or ROLLBACK.
func (c *classifier) endTransaction() {
	for !c.atEnd() {
		c.cur.ends = c.cur.ends && !c.is("TO")
		if c.accept("AND") {
			if c.is("CHAIN") {
				c.raise(ClassBegin)
			}
			continue
		}
		c.advance()
	}
}

// readLike classifies statements that read, but may contain a write.
func (c *classifier) readLike(first string) {
	c.advance()
	switch first {
	case "SHOW":
		c.show()
	case "HELP", "CHECKSUM":
		c.raise(ClassRead)
	case "DO":
		c.raise(ClassRead)
		c.body()
	case "WITH":
		c.with()
	case "DESCRIBE", "DESC", "EXPLAIN":
		c.raise(ClassRead)
		executes := false
		for c.is("ANALYZE") || c.is("FORMAT") || c.is("EXTENDED") || c.is("PARTITIONS") {
			executes = executes || c.is("ANALYZE")
			c.option()
		}
		if executes && !c.atEnd() {
			c.statement()
			c.cur.counting.differsFromRows()
		}
	case "ANALYZE":
		for c.is("FORMAT") {
			c.option()
		}
		switch c.upper() {
		case "SELECT", "WITH", "INSERT", "UPDATE", "DELETE", "REPLACE", "VALUES":
			c.statement()
			c.cur.counting.differsFromRows()
		default: // ANALYZE TABLE
			c.out.Announces = true
			c.raise(ClassWrite)
		}
	}
}

// option steps over WORD or WORD=VALUE.
func (c *classifier) option() {
	c.advance()
	if c.isOther('=') {
		c.advance()
		c.advance()
	}
}

// with classifies WITH by the verb that follows the common table expressions.
func (c *classifier) with() {
	c.raise(ClassRead)
	depth := 0
	for !c.atEnd() {
		switch {
		case c.isOther('('):
			depth++
		case c.isOther(')'):
			depth--
		case depth > 0:
			c.bodyToken()
			continue
		case c.is("UPDATE"), c.is("DELETE"), c.is("INSERT"), c.is("REPLACE"):
			c.raise(ClassDML)
			c.body()
			return
		case c.is("SELECT"), c.is("VALUES"), c.is("TABLE"):
			c.body()
			return
		}
		c.advance() // name [(columns)] AS (query) is not a call
	}
}
