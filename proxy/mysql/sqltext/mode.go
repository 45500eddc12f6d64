package sqltext

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Mode says how a session's server reads quotes. The exported fields come from the server's status flags.
// After and WithLogin add what no flag tells. That knowledge may be out of date, so it only makes the classifier doubt a text.
type Mode struct {
	ANSIQuotes, NoBackslashEscapes bool

	maybeANSI  bool // sql_mode may have ANSI_QUOTES, for which MySQL has no flag
	doubleByte bool // character_set_client is one of doubleByteSets
	ownCharset bool // a SET has replaced the character set of the login
}

// doubleByteSets are the character sets in which a character's second byte can be a backslash or a backtick.
var doubleByteSets = []string{"big5", "cp932", "gb18030", "gbk", "sjis"}

// WithLogin returns the mode of a session that has logged in with the collation of that id.
func (m Mode) WithLogin(collation uint16) Mode {
	const noPad = 1024 // MariaDB adds it to the id of a collation's NO PAD variant
	switch collation &^ noPad {
	case 1, 84, 95, 96, 248, 249, 250, 28, 87, 13, 88: // in the order of doubleByteSets
		m.doubleByte = m.doubleByte || !m.ownCharset
	}
	return m
}

// After returns the mode after a SET statement. key and statement are the Key and Text of an EffSet or an EffCapture.
// The latter has no text, because only the server knows the value. Any value is possible then.
func (m Mode) After(key, statement string) Mode {
	switch key {
	case "sql_mode":
		m.maybeANSI = statement == "" || mentions(statement, "ansi")
	case "names", "charset", "character_set_client":
		m.doubleByte, m.ownCharset = statement == "" || mentions(statement, doubleByteSets...), true
	}
	return m
}

// within returns the mode for the later statements of the text that has the effect. No flag or captured value has arrived by then.
func (m Mode) within(e Effect) Mode {
	if e.Kind != EffSet && e.Kind != EffCapture {
		return m
	}
	m.ANSIQuotes = m.ANSIQuotes && e.Key != "sql_mode"
	return m.After(e.Key, e.Text)
}

// mentions reports whether the value in a SET has one of the lower-case words. A value that the proxy has read from
// the server is hexadecimal: SET SESSION `sql_mode`=_utf8mb4 X'414E5349' COLLATE utf8mb4_bin.
func mentions(statement string, words ...string) bool {
	if _, rest, ok := strings.Cut(statement, " X'"); ok {
		digits, _, _ := strings.Cut(rest, "'")
		if value, err := hex.DecodeString(digits); err == nil {
			statement = string(value)
		}
	}
	statement = strings.ToLower(statement)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(statement, word) })
}

func (m Mode) rules() sqlquote.Mode {
	return sqlquote.Mode{ANSIQuotes: m.ANSIQuotes, NoBackslashEscapes: m.NoBackslashEscapes}
}

// quoted is sqlquote.Quoted for text[start:], except that doubtful means that this session's server may find another end.
func (m Mode) quoted(text []byte, start int) (size int, doubtful bool) {
	size, doubtful = sqlquote.Quoted(text[start:], m.rules())
	doubtful = doubtful && m.doubleByte
	switch quote := text[start]; {
	case quote == '"' && m.maybeANSI:
		asName, _ := sqlquote.Quoted(text[start:], sqlquote.Mode{ANSIQuotes: true})
		doubtful = doubtful || asName != size
	case quote == '`' && m.doubleByte:
		end := start + size
		if size < 0 {
			end = len(text)
		}
		for i := start; i < end && !doubtful; i++ {
			doubtful = text[i] == '`' && !endsPair(text[:i])
		}
	}
	return size, doubtful
}
