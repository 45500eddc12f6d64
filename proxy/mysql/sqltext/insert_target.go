package sqltext

import "slices"

// InsertTarget returns the table of an INSERT or REPLACE as it is spelled, without quotes. database is "" if the text names none. ok is
// false for any other text, and if an executable comment leaves the table in doubt.
func (m Mode) InsertTarget(text []byte) (database, table string, ok bool) {
	l := lexer{text: text, mode: m}
	t, doubt := l.next(), false
	advance := func() {
		doubt = doubt || t.conditional
		t = l.next()
	}
	is := func(words ...string) bool { return slices.Contains(words, LowerASCII(text[t.start:t.end])) }
	name := func() string {
		word := text[t.start:t.end]
		// A name may begin with a digit, but the token of a number also takes in dots.
		doubt = doubt || t.kind != tokWord && t.kind != tokQuoted && (t.kind != tokNumber || slices.Contains(word, '.'))
		advance()
		return unquote(word)
	}
	if !is("insert", "replace") {
		return "", "", false
	}
	for is("insert", "replace", "low_priority", "high_priority", "delayed", "ignore", "into") {
		advance()
	}
	table = name()
	if is(".") {
		advance()
		database = table
		table = name()
	}
	if doubt || t.conditional || l.broken {
		return "", "", false
	}
	return database, table, true
}
