package sqltext

import (
	"bytes"
	"slices"
)

// Read describes a plain read: one SELECT whose answer depends only on its tables and on the session's settings.
type Read struct {
	// Tables are the names after FROM and JOIN, as they are written. They include the names of WITH, and may be views.
	Tables []string
	// Skips: a LIMIT has an offset, so FOUND_ROWS() may exceed the rows of the answer.
	Skips bool
	// Varies: the text has a function such as RAND(), so the same rows can give another answer.
	Varies bool
}

// boundFunctions answer for one server or one connection. The clocks are among them, because a server whose clock is
// behind would hide the newest rows from WHERE created <= NOW().
var boundFunctions = FunctionSet(`
CONNECTION_ID FOUND_ROWS ROW_COUNT LAST_INSERT_ID LASTVAL IS_FREE_LOCK IS_USED_LOCK RELEASE_LOCK RELEASE_ALL_LOCKS
USER SESSION_USER SYSTEM_USER VERSION ICU_VERSION UUID_SHORT LOAD_FILE ROLES_GRAPHML VALIDATE_PASSWORD_STRENGTH DES_DECRYPT DES_ENCRYPT
BINLOG_GTID_POS MASTER_GTID_WAIT MASTER_POS_WAIT SOURCE_POS_WAIT WAIT_FOR_EXECUTED_GTID_SET WSREP_LAST_SEEN_GTID WSREP_LAST_WRITTEN_GTID
PS_CURRENT_THREAD_ID PS_THREAD_ID NOW CURDATE CURTIME`)

// boundWords are like boundFunctions, but need no parentheses.
var boundWords = FunctionSet(`
SQL_CALC_FOUND_ROWS CURRENT_USER CURRENT_TIMESTAMP CURRENT_DATE CURRENT_TIME LOCALTIME LOCALTIMESTAMP SYSDATE UTC_DATE UTC_TIME UTC_TIMESTAMP
PROCEDURE`)

var varyingFunctions = FunctionSet(`RAND UUID UUID_V4 UUID_V7 SYS_GUID RANDOM_BYTES ENCRYPT`)

// endsFrom are the words that end a list of tables. All are reserved in both flavours, so none can be an alias.
var endsFrom = FunctionSet(`WHERE HAVING LIMIT UNION`)

// maxTableName bounds a name with its database and its quotes, in bytes.
const maxTableName = 512

// SystemSchema reports whether a database describes one server instead of holding replicated rows.
func SystemSchema(db string) bool {
	switch LowerASCII([]byte(db)) {
	case "information_schema", "performance_schema", "mysql", "sys":
		return true
	}
	return false
}

// usesSession reports whether a text may change its session beyond the counts, or reads what earlier statements have left there.
func (a *Analysis) usesSession() bool {
	return a.Effects != nil || a.Unseen != "" || a.Reads != 0 || a.Leaves != LeftCounts
}

// PlainRead reports whether a text is a plain read. a is the text's Analysis. Any doubt gives false.
func (m Mode) PlainRead(text []byte, a *Analysis) (Read, bool) {
	if a.Class != ClassRead || a.Count != 1 || a.usesSession() || a.Announces || a.SeesFence {
		return Read{}, false
	}
	r := readScanner{classifier: classifier{lexer: lexer{text: text, mode: m}}}
	r.levels = append(r.levelBuf[:0], level{})
	r.advance()
	if !r.is("SELECT") && !r.is("WITH") && !r.isOther('(') {
		return Read{}, false
	}
	for r.tok.kind != tokEnd {
		if !r.step() {
			return Read{}, false
		}
	}
	if r.broken || r.doubt {
		return Read{}, false
	}
	return r.read, true
}

// PlainView is PlainRead for the query in an answer of SHOW CREATE VIEW.
func PlainView(definition []byte, noBackslash bool) (Read, bool) {
	m := Mode{NoBackslashEscapes: noBackslash}
	c := classifier{lexer: lexer{text: definition, mode: m}}
	for _, word := range []string{"VIEW", "AS"} {
		for c.advance(); !c.is(word); c.advance() {
			if c.tok.kind == tokEnd {
				return Read{}, false
			}
		}
	}
	query := definition[c.tok.end:]
	return m.PlainRead(query, m.Classify(query, false, nil))
}

// readScanner finds the tables of a SELECT. It may take another name for a table, but misses none.
type readScanner struct {
	classifier
	read     Read
	levels   []level // one for each open parenthesis
	levelBuf [8]level
	table    bool // a table may begin at the current token
	doubt    bool
}

// level is the state between two parentheses.
type level struct {
	selects bool // FROM names tables here, unlike in EXTRACT or TRIM
	from    bool // a comma leads to a table
	limit   bool // a comma leads to the end of an offset
}

// next is advance, except that it notes a token which the server may read otherwise.
func (r *readScanner) next() {
	b := r.text[r.tok.start:r.tok.end]
	switch r.tok.kind {
	case tokWord, tokQuoted, tokString: // in big5, gbk and sjis, a character can end with a backslash or a backtick
		rest := r.text[r.tok.start:min(r.tok.end+1, len(r.text))]
		for i, c := range rest[1:] {
			r.doubt = r.doubt || (c == '\\' || c == '`') && rest[i] >= 0x80 && !endsPair(rest[:i+1])
		}
		r.doubt = r.doubt || b[0] == '"' && bytes.IndexByte(b, '\\') >= 0 // a name under ANSI_QUOTES
	default: // no other token has quotes
	}
	r.doubt = r.doubt || r.tok.conditional
	r.advance()
}

// endsPair reports whether b ends with an even number of bytes above 127. Those pair up in big5 and gbk,
// and in sjis unless some are half-width katakana.
func endsPair(b []byte) bool {
	n := 0
	for n < len(b) && b[len(b)-1-n] >= 0x80 {
		n++
	}
	return n%2 == 0
}

// step consumes at least one token, and reports whether the text can still be a plain read.
func (r *readScanner) step() bool {
	at, table := &r.levels[len(r.levels)-1], r.table
	r.table = false
	switch {
	case r.tok.kind == tokUserVar, r.tok.kind == tokSysVar, r.tok.kind == tokAssign, r.isOther('{'):
		return false
	case r.isOther('('):
		r.levels, r.table = append(r.levels, level{from: table}), table
	case r.isOther(')'):
		if r.levels = r.levels[:len(r.levels)-1]; len(r.levels) == 0 {
			return false
		}
	case r.isOther(','):
		r.table, r.read.Skips = at.from, r.read.Skips || at.limit
	case r.isOther('.'):
		r.next()
		if table || r.tok.kind == tokEnd {
			return false
		}
		if r.isName() { // never a keyword
			r.next()
			return !r.isOther('(')
		}
		return true
	case r.tok.kind == tokWord && r.keyword(at, table):
	case table && r.isName():
		return r.tableName()
	case r.isName():
		return r.otherName()
	}
	r.next()
	return true
}

// keyword reports whether the current word structures the query.
func (r *readScanner) keyword(at *level, table bool) bool {
	switch word := r.upperBytes(); string(word) {
	case "SELECT":
		*at = level{selects: true}
	case "WITH", "VALUES":
		at.from = at.from && !table
	case "FROM":
		at.from = at.from || at.selects
		r.table = at.from
	case "JOIN", "TABLE":
		r.table = true
	case "STRAIGHT_JOIN":
		r.table = at.from
	case "GROUP", "ORDER": // an index hint has FOR ORDER BY (index) inside a list of tables
		ahead := classifier{lexer: r.lexer}
		ahead.advance()
		ahead.advance()
		at.from = at.from && ahead.isOther('(')
	case "OFFSET":
		r.read.Skips = true
		return false
	case "DUAL":
	default:
		if !endsFrom[string(word)] {
			return false
		}
		at.from, at.limit = false, string(word) == "LIMIT"
	}
	return true
}

// tableName consumes a name where a table stands.
func (r *readScanner) tableName() bool {
	first, end, function := r.tok, r.tok.end, r.is("LATERAL") || r.is("JSON_TABLE")
	db, _, dotted := bytes.Cut(r.text[first.start:first.end], []byte(".")) // a number takes its dots along
	r.next()
	if r.isOther('(') {
		return function
	}
	if r.isOther('.') {
		r.next()
		if !r.isName() || r.tok.start != first.end+1 { // the name must be whole without its neighbours
			return false
		}
		db, dotted, end = r.text[first.start:first.end], true, r.tok.end
		r.next()
	}
	if dotted && SystemSchema(unquote(db)) || end-first.start > maxTableName || r.isOther('.') || r.isOther('(') {
		return false
	}
	if name := string(r.text[first.start:end]); !slices.Contains(r.read.Tables, name) {
		r.read.Tables = append(r.read.Tables, name)
	}
	return len(r.read.Tables) <= maxNames
}

// otherName consumes a name in an expression.
func (r *readScanner) otherName() bool {
	if r.tok.kind != tokWord {
		r.next()
		return !r.isOther('(') // a stored function, or the columns of an alias
	}
	word := r.upperBytes()
	r.next()
	if boundWords[string(word)] {
		return false
	}
	if !r.isOther('(') {
		return true
	}
	if string(word) == "UNIX_TIMESTAMP" { // a clock only without an argument
		ahead := classifier{lexer: r.lexer}
		ahead.advance()
		return !ahead.isOther(')')
	}
	r.read.Varies = r.read.Varies || varyingFunctions[string(word)]
	return !boundFunctions[string(word)] && (pureFunctions[string(word)] || notCalls[string(word)])
}
