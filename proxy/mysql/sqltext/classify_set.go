package sqltext

import (
	"bytes"
	"strings"
)

// notReplayed are session variables that a new connection must not be given.
var notReplayed = FunctionSet(`GTID_SEQ_NO GTID_NEXT PSEUDO_THREAD_ID PSEUDO_SLAVE_MODE PSEUDO_REPLICA_MODE SKIP_REPLICATION
ERROR_COUNT WARNING_COUNT`)

// forNextStatement are session variables whose values the next statement uses up.
var forNextStatement = FunctionSet(`INSERT_ID RAND_SEED1 RAND_SEED2`)

// forNextTransaction has the variables that act like SET TRANSACTION when they follow @@ without a scope, with that statement's keys.
var forNextTransaction = map[string]string{
	"tx_isolation": "transaction isolation", "transaction_isolation": "transaction isolation",
	"tx_read_only": "transaction access", "transaction_read_only": "transaction access",
}

// scope of the variables in a SET.
type scope uint8

const (
	scopeSession scope = iota
	scopeGlobal
)

// set reads what follows SET.
func (c *classifier) set() {
	c.out.Announces = true
	switch c.upper() {
	case "STATEMENT": // SET STATEMENT a=b FOR statement
		for !c.atEnd() && !c.is("FOR") {
			c.advance()
		}
		c.advance()
		c.statement()
		return
	case "RESOURCE":
		c.raise(ClassWrite)
		c.effect(EffPin, "", "it has run SET RESOURCE GROUP")
		return
	case "PASSWORD", "DEFAULT":
		c.raise(ClassWrite)
		return
	case "ROLE":
		c.keep("role", "SET ROLE ")
		return
	}
	sticky := scopeSession
	for !c.atEnd() {
		if done := c.assignment(&sticky); done || c.atEnd() {
			c.cur.neverCommits = c.cur.class <= ClassRead
			return
		}
		if !c.isOther(',') {
			c.raise(ClassWrite) // not understood
			return
		}
		c.advance()
	}
}

// keep records the rest of the statement as one piece of state.
func (c *classifier) keep(key, before string) {
	c.advance()
	start := c.tok.start
	end := start
	conditional := false
	for !c.atEnd() {
		conditional = conditional || c.tok.conditional
		end = c.tok.end
		c.advance()
	}
	if conditional {
		c.effect(EffPin, "", "it has run a SET in an executable comment that the proxy cannot replay")
		return
	}
	c.effect(EffSet, key, before+string(c.text[start:end]))
}

// assignment reads one assignment. sticky is the scope of assignments that name none. The result is
// true if the statement needs no further reading.
func (c *classifier) assignment(sticky *scope) bool {
	switch c.upper() {
	case "GLOBAL", "PERSIST", "PERSIST_ONLY":
		*sticky = scopeGlobal
		c.advance()
	case "SESSION", "LOCAL":
		*sticky = scopeSession
		c.advance()
		if c.is("TRANSACTION") {
			c.keepTransaction()
			return true
		}
		if c.is("AUTHORIZATION") { // from MariaDB 12 on; another connection would have the login's privileges
			c.raise(ClassWrite)
			c.effect(EffPin, "", "it has run SET SESSION AUTHORIZATION")
			return true
		}
	case "TRANSACTION":
		if *sticky == scopeSession {
			c.oneShot()
			return true
		}
	case "NAMES":
		c.charset("names", "SET NAMES ")
		return false
	case "CHARSET":
		c.charset("charset", "SET CHARACTER SET ")
		return false
	case "CHARACTER":
		c.advance()
		if !c.is("SET") {
			return false
		}
		c.charset("charset", "SET CHARACTER SET ")
		return false
	}
	if c.is("TRANSACTION") { // SET GLOBAL TRANSACTION
		c.raise(ClassWrite)
		return true
	}
	c.variableAssignment(*sticky)
	return false
}

// keepTransaction records SET SESSION TRANSACTION.
func (c *classifier) keepTransaction() {
	c.keep(c.characteristics(), "SET SESSION TRANSACTION ")
}

// characteristics returns the key of a SET TRANSACTION: isolation level, access mode or both.
func (c *classifier) characteristics() string {
	rest := bytes.ToUpper(c.text[c.tok.start:])
	if i := bytes.IndexByte(rest, ';'); i >= 0 {
		rest = rest[:i]
	}
	key := "transaction"
	if bytes.Contains(rest, []byte("ISOLATION")) {
		key += " isolation"
	}
	if bytes.Contains(rest, []byte("READ ONLY")) || bytes.Contains(rest, []byte("READ WRITE")) {
		key += " access"
	}
	return key
}

// oneShot records SET TRANSACTION, which counts for the next transaction only. Each characteristic has its own effect,
// because a later SET may replace only one.
func (c *classifier) oneShot() {
	for !c.atEnd() {
		c.advance() // TRANSACTION or a comma
		key, text := "transaction access", "SET TRANSACTION"
		if c.is("ISOLATION") {
			key = "transaction isolation"
		}
		for ; !c.atEnd() && !c.isOther(','); c.advance() {
			text += " " + string(c.text[c.tok.start:c.tok.end])
		}
		c.effect(EffOneShot, key, text)
	}
}

// charset reads the value of SET NAMES or SET CHARACTER SET.
func (c *classifier) charset(key, before string) {
	conditional := c.tok.conditional
	c.advance()
	start, end := c.tok.start, c.tok.start
	for !c.atEnd() && !c.isOther(',') {
		conditional = conditional || c.tok.conditional
		end = c.tok.end
		c.advance()
	}
	if !conditional {
		c.effect(EffSet, key, before+string(c.text[start:end]))
		return
	}
	for _, name := range []string{"character_set_client", "character_set_results", "collation_connection"} {
		c.effect(EffCapture, name, "")
	}
}

// variableAssignment reads [@|@@scope.]name {=|:=} expression.
func (c *classifier) variableAssignment(in scope) {
	target := c.tok
	var key, characteristic string
	switch target.kind {
	case tokUserVar:
		key = userVarKey(c.text[target.start:target.end])
		c.advance()
	case tokSysVar:
		key = LowerASCII(c.text[target.start+2 : target.end])
		in = scopeSession
		c.advance()
		characteristic = forNextTransaction[strings.Trim(key, "`\"")]
		if prefix, name, ok := strings.Cut(key, "."); ok {
			switch prefix {
			case "session", "local":
				key = name
			default: // global, persist, or a structured variable
				in = scopeGlobal
			}
		}
		key = strings.Trim(key, "`\"")
	default:
		qualifier, name := c.name()
		key = LowerASCII([]byte(name))
		if qualifier != "" {
			in = scopeGlobal
		}
	}
	switch {
	case key != "" && (c.tok.kind == tokAssign || c.isOther('=')):
		c.advance()
	case key != "path" || target.kind != tokWord: // MariaDB 12.3 has SET PATH 'db'
		c.raise(ClassWrite)
		return
	}
	c.out.SeesTrackers = c.out.SeesTrackers || isTracker(key)
	value, literal := c.expression(key[0] == '@')
	literal = literal && !target.conditional
	switch upper := strings.ToUpper(key); {
	case in == scopeGlobal:
		c.raise(ClassWrite)
	case upper == "AUTOCOMMIT":
		c.autocommit = true
	case upper == "LAST_INSERT_ID" || upper == "IDENTITY":
		if literal {
			c.effect(EffLastInsertID, "", value)
		} else {
			c.out.Leaves |= LeftInsertID
		}
	case notReplayed[upper] && !(upper == "GTID_NEXT" && literal && isAutomatic(value)):
		c.effect(EffPin, "", "it has set "+key)
	case !literal && (forNextStatement[upper] || characteristic != ""): // no server tells a pending value
		c.effect(EffPin, "", "it has set "+key+" to an expression")
	case forNextStatement[upper]:
		c.effect(EffOneShot, key, "SET SESSION "+key+"="+value)
	case characteristic != "":
		c.effect(EffOneShot, characteristic, "SET @@"+key+"="+value)
	case !literal:
		c.effect(EffCapture, key, "")
	case key[0] == '@':
		c.effect(EffSet, key, "SET @"+QuoteName(key[1:])+"="+value)
	default:
		c.effect(EffSet, key, "SET SESSION "+QuoteName(key)+"="+value)
	}
}

// isAutomatic reports whether a value of gtid_next leaves the numbers to the server. Such a value may have a tag.
func isAutomatic(value string) bool {
	word, _, _ := strings.Cut(strings.Trim(value, "'"), ":")
	return strings.EqualFold(word, "AUTOMATIC")
}

// expression reads a value up to the next comma outside parentheses. literal reports whether the
// text gives the same value on any connection.
func (c *classifier) expression(userVar bool) (text string, literal bool) {
	start, end, tokens, depth := c.tok.start, c.tok.start, 0, 0
	literal = true
	for !c.atEnd() && (depth > 0 || !c.isOther(',')) {
		literal = literal && !c.tok.conditional && c.literalToken(tokens, userVar)
		switch {
		case c.isOther('('):
			depth++
		case c.isOther(')'):
			depth--
		case c.is("SELECT"):
			c.raise(ClassRead)
		}
		end = c.tok.end
		tokens++
		c.bodyToken()
	}
	return string(c.text[start:end]), literal && tokens > 0 && tokens <= 2
}

// literalToken reports whether the current token, the n-th of an expression, may be part of a literal: a number,
// perhaps signed, a plain string, or a word such as ON or utf8mb4.
func (c *classifier) literalToken(n int, userVar bool) bool {
	b := c.text[c.tok.start:c.tok.end]
	switch c.tok.kind {
	case tokNumber:
		return true
	case tokOther:
		return n == 0 && (b[0] == '-' || b[0] == '+')
	case tokString:
		return n == 0 && b[0] == '\'' && !bytes.ContainsFunc(b, func(r rune) bool { return r == '\\' || r < ' ' || r > '~' })
	case tokWord:
		word := c.upper()
		if userVar {
			return n == 0 && (word == "TRUE" || word == "FALSE" || word == "NULL")
		}
		return n == 0 && !strings.HasPrefix(word, "CURRENT") && !strings.HasPrefix(word, "LOCALTIME") &&
			!strings.HasPrefix(word, "UTC_") && word != "?"
	default:
		return false
	}
}
