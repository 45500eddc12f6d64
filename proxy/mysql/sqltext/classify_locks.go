package sqltext

// LockName is the first argument of a call of GET_LOCK. With neither field set, only the server knew the name.
type LockName struct {
	Expression string // gives the same name when it is evaluated right after the statement
	Parameter  int    // the argument is this parameter, counted from 1
}

// steadyFunctions give the same result each time.
var steadyFunctions = FunctionSet(`CONCAT CONCAT_WS CRC32 DATABASE HEX LEFT LOWER MD5 REPLACE RIGHT SCHEMA SHA SHA1 SHA2 SUBSTR SUBSTRING TRIM UPPER`)

// lockArgument reads the first argument of the current call. It consumes nothing.
func (c *classifier) lockArgument() LockName {
	if !c.isOther('(') {
		return LockName{}
	}
	ahead := classifier{lexer: c.lexer}
	ahead.advance()
	start, end := ahead.tok.start, ahead.tok.start
	if ahead.isOther('?') {
		ahead.advance()
		if ahead.isOther(',') {
			return LockName{Parameter: c.parametersBefore(start) + 1}
		}
		return LockName{}
	}
	for depth := 0; depth > 0 || !ahead.isOther(','); {
		call := ahead.tok.kind == tokWord
		switch {
		case ahead.atEnd(), depth < 0, ahead.tok.conditional, ahead.tok.kind == tokQuoted, ahead.tok.kind == tokAssign, ahead.isOther('?'),
			call && !steadyFunctions[ahead.upper()]:
			return LockName{}
		case ahead.isOther('('):
			depth++
		case ahead.isOther(')'):
			depth--
		}
		end = ahead.tok.end
		ahead.advance()
		if call && !ahead.isOther('(') {
			return LockName{} // a column
		}
	}
	return LockName{Expression: string(c.text[start:end])}
}

func (c *classifier) parametersBefore(end int) (n int) {
	all := classifier{lexer: lexer{text: c.text[:end], mode: c.mode}}
	for all.advance(); all.tok.kind != tokEnd; all.advance() {
		if all.isOther('?') {
			n++
		}
	}
	return n
}
