package printer

import "regexp"

// runtimeWords are phrases of Go's libraries, each with what it means to an operator. Many arrive from other hosts as
// text, so their types are gone.
var runtimeWords = []struct {
	phrase *regexp.Regexp
	means  string
}{
	{regexp.MustCompile(`context deadline exceeded|i/o timeout`), "no answer in time"},
	{regexp.MustCompile(`context canceled`), "interrupted"},
	{regexp.MustCompile(`(^|: )call [A-Z]\w+: `), "$1"},
	{regexp.MustCompile(`\b(?:dial|read|write) tcp[46]? (?:\S+->)?(\S+): (?:(?:connect|read|write): )?`), "$1: "},
	{regexp.MustCompile(`\bdial tcp[46]?: `), ""},
	{regexp.MustCompile(`use of closed network connection`), "the connection was closed"},
	{regexp.MustCompile(`(?m): (?:unexpected )?EOF($|[;,)])`), ": the data ended early$1"},
	{regexp.MustCompile(`json: cannot unmarshal (.+?) into Go struct field \w*\.?(\S+) of type \S+`), "the member $2 does not take this $1"},
	{regexp.MustCompile(`json: cannot unmarshal (.+?) into Go value of type \S+`), "a JSON $1 is not expected here"},
	{regexp.MustCompile(`strconv\.\w+: parsing (".*?"): invalid syntax`), "$1 is not a number"},
	{regexp.MustCompile(`strconv\.\w+: parsing (".*?"): value out of range`), "$1 is out of range"},
}

// PlainWords rewords an error's text for people. JSON keeps the original.
func PlainWords(s string) string {
	for _, w := range runtimeWords {
		s = w.phrase.ReplaceAllString(s, w.means)
	}
	return s
}
