package route

import (
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// MySQL derives the type of each parameter from the values that a prepared statement gets, and keeps it for later
// executions. After one number, "name=?" compares every name as a number. It also reads a string as the number or the
// time that it spells. So executions share a statement only if their parameters have the same types and forms.

// StatementFor returns the id of the statement that may serve an execution of a text. types are the client's latest, for
// an execution without its own.
func (c *Conn) StatementFor(text, execution, types []byte, params int) uint32 {
	if c.MariaDB || params == 0 { // MariaDB takes the types anew at each execution
		return c.StatementID(text)
	}
	if layout, _ := packet.ParseExecute(execution, params, c.Caps); layout.Bound {
		types = layout.Types
	}
	var room [512]byte
	key := append(append(append(room[:0], text...), 0), types...)
	if !packet.EachParameter(execution, types, params, c.Caps, func(i int, kind byte, value []byte) {
		key = append(key, 0, byte(i), byte(i>>8))
		if isText(kind) {
			key = appendForm(key, value)
		}
	}) {
		key = append(key, execution...)
	}
	return c.StatementID(key)
}

// isText reports whether the values of a type travel as text.
func isText(kind byte) bool {
	const varchar = 15
	return kind == packet.TypeDecimal || kind >= varchar
}

// appendForm appends the punctuation of a text that may spell a number or a time, and the rough length of each run of
// digits. All other texts have one form.
func appendForm(key, text []byte) []byte {
	const dateDigits, bigintDigits = 8, 18
	start, digits := len(key), 0
	for _, ch := range text {
		switch {
		case ch >= '0' && ch <= '9':
			if digits++; digits == 1 || digits == dateDigits+1 || digits > bigintDigits {
				key = append(key, '9')
			}
		case ch < 'A' || ch == 'e' || ch == 'E' || ch == 'T':
			key, digits = append(key, ch), 0
		default:
			return append(key[:start], 'x')
		}
	}
	return key
}
