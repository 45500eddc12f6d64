package sqlcorpus

import (
	"strings"
	"testing"
)

// Mode has the fields of sqlquote.Mode, and converts to it.
type Mode struct{ ANSIQuotes, NoBackslashEscapes bool }

// Reader returns the tokens of a text, with ? for each string and without the comments. Spaces do not count.
type Reader func(text string, mode Mode) string

var (
	plain = Mode{}
	ansi  = Mode{ANSIQuotes: true}
	bare  = Mode{NoBackslashEscapes: true}
)

var corpus = []struct {
	mode       Mode
	text, want string
}{
	{plain, `'', '''', 'a''b', "a""b", c`, "?, ?, ?, ?, c"},
	{plain, `'\\', '\\\'', '\''`, "?, ?, ?"},
	{plain, `'a\', c, \'', d -- '`, "?, d"},
	{bare, `'a\', c, '\', d -- '`, "?, c, ?, d"},
	{plain, `"a\", c -- ", d`, "?, d"},
	{bare, `"a\", c -- ", d`, "?, c"},
	{ansi, `"a\", c -- ", d`, `"a\", c`},
	{ansi, `"a""'", 'a\'"', c`, `"a""'", ?, c`},
	{plain, "`a\\`, `'``#`, '`', c", "`a\\`, `'``#`, ?, c"},
	{plain, `'é\'', '表\\', c`, "?, ?, c"},
	{plain, `'/*', a, '*/', '#', '-- ', c`, "?, a, ?, ?, ?, c"},
	{plain, "a # ' \\\n, c #", "a, c"},
	{plain, "a -- '\r d\n, c --", "a, c"},
	{plain, "a --\n, c --\td", "a, c"},
	{plain, "a --c, d --- e", "a --c, d -"},
	{plain, "a /**/, c /*/ ' */, d /***/", "a, c, d"},
	{plain, "a /* /* -- \n */, c", "a, c"},
	{plain, "a /*+ ' */, c /*m! d */ /*M d */", "a, c"},
	{plain, "a */* d */ c / e", "a * c / e"},
	{plain, "/*! a */, /*!50700c*/, /*M!101100 d */", "a, c, d"},
	{plain, "/*! '*/', a /* d */, c */ */* d */ e", "?, a, c * e"},
	{plain, "/*! a # */\n, c */", "a, c"},
	{plain, "a /* never closed '", "a"},
}

// Fuzz checks a reader against the corpus. It then puts any content into each kind of quotes and comments, as a client
// would, and checks that the reader goes on right after the end.
func Fuzz(f *testing.F, read Reader) {
	for _, c := range corpus {
		read.check(f, c.mode, c.text, c.want)
		f.Add(c.text, c.mode.ANSIQuotes, c.mode.NoBackslashEscapes)
	}
	f.Fuzz(func(t *testing.T, content string, ansiQuotes, noBackslashEscapes bool) {
		mode := Mode{ansiQuotes, noBackslashEscapes}
		read(content, mode) // no text may cause a panic
		// A digest stops on purpose in a very long text, and at a backslash that may belong to a double-byte character.
		content = strings.ToValidUTF8(content[:min(len(content), 1000)], "")
		for text, want := range enclose(content, mode) {
			read.check(t, mode, "a, "+text+", 'c', d", "a, "+want+", ?, d")
		}
	})
}

// enclose maps each way to write the content to what a Reader makes of it.
func enclose(content string, mode Mode) map[string]string {
	line := strings.ReplaceAll(content, "\n", "") + "\n"
	forms := map[string]string{"#" + line: "", "-- " + line: "", "/* " + strings.ReplaceAll(content, "*/", "* /") + "*/": ""}
	for _, q := range []string{"'", `"`, "`"} {
		switch doubled := q + strings.ReplaceAll(content, q, q+q) + q; {
		case q == "`", q == `"` && mode.ANSIQuotes:
			forms[doubled] = doubled
		case mode.NoBackslashEscapes:
			forms[doubled] = "?"
		default:
			forms[strings.ReplaceAll(doubled, `\`, `\\`)] = "?"
			forms[q+strings.NewReplacer(`\`, `\\`, q, `\`+q).Replace(content)+q] = "?"
		}
	}
	return forms
}

func (read Reader) check(t testing.TB, mode Mode, text, want string) {
	t.Helper()
	if got := read(text, mode); strings.ReplaceAll(got, " ", "") != strings.ReplaceAll(want, " ", "") {
		t.Errorf("%q with %+v is read as %q, want %q", text, mode, got, want)
	}
}
