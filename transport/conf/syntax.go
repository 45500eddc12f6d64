package conf

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"
)

// Extended reports whether a valid document uses the extended syntax, such as yes, 14d, 16MiB or a tab. Programs
// below feature level 8 read only the basic syntax, and refuse such a document.
func Extended(content []byte) bool {
	p := &reader{opts: Options{Dev: true}, findings: &findings{}}
	p.read(content)
	return p.extended()
}

func (f *findings) extended() bool { return f.tabs || len(f.respelled) > 0 }

// respell notes how the basic syntax writes a value. With an empty text, it leaves the key out.
func (f *findings) respell(n ast.Node, text string) {
	if f.respelled == nil {
		f.respelled = map[ast.Node]string{}
	}
	f.respelled[n] = text
}

// basicInteger reports an unquoted decimal integer without leading zeros.
func basicInteger(n ast.Node) bool {
	digits := strings.TrimPrefix(n.GetToken().Value, "-")
	return n.Type() == ast.IntegerType && strings.Trim(digits, "0123456789") == "" && (digits == "0" || digits[0] != '0')
}

// basicNumber reports an unquoted decimal number.
func basicNumber(n ast.Node) bool {
	return (n.Type() == ast.IntegerType || n.Type() == ast.FloatType) && strings.Trim(n.GetToken().Value, "+-.0123456789eE") == ""
}

// basicDuration reports whole seconds, or a duration as Go writes it.
func basicDuration(n ast.Node) bool {
	_, err := time.ParseDuration(n.GetToken().Value)
	return basicInteger(n) || n.Type() == ast.StringType && err == nil
}

// basicList reports whether commas alone divide a text into its entries.
func basicList(text string, entries []string) bool {
	return slices.EqualFunc(strings.Split(text, ","), entries, func(part, entry string) bool { return strings.TrimSpace(part) == entry })
}

// unitWord matches a duration whose unit is a word, such as 14 days.
var unitWord = regexp.MustCompile(`second|min|hour|day|week`)

// HasLaterValues reports whether the document has a server setting or a spelling that programs below feature level 23 cannot parse.
func (c *Config) HasLaterValues() bool { return c.later }
