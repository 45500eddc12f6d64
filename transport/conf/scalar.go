package conf

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/literal"
)

// optional is a value that a document may leave out.
type optional[T any] struct {
	set   bool
	value T
}

// or returns the value if set, otherwise the given default.
func (o optional[T]) or(preset T) T {
	if o.set {
		return o.value
	}
	return preset
}

// over is o, or base where o is absent.
func (o optional[T]) over(base optional[T]) optional[T] {
	if o.set {
		return o
	}
	return base
}

func given[T any](v T) optional[T] { return optional[T]{true, v} }

func (m *mapping) text(name string) (string, bool) {
	n, ok := m.node(name)
	if !ok {
		return "", false
	}
	s, ok := n.(*ast.StringNode)
	if !ok {
		m.fail(name, "must be text, not %s%s", describe(n), quoteHint(n))
		return "", false
	}
	return s.Value, true
}

// quoteHint helps where a scalar was meant as text.
func quoteHint(n ast.Node) string {
	if _, scalar := n.(ast.ScalarNode); scalar {
		return "; put it in quotes"
	}
	return ""
}

// scalar reads a key's value from the text as written, because YAML readers disagree on 010 and yes. want describes
// the values that read takes.
func scalar[T any](m *mapping, name, want string, read func(string) (T, error)) (n ast.Node, value T, ok bool) {
	if n, ok = m.node(name); !ok {
		return nil, value, false
	}
	if _, single := n.(ast.ScalarNode); !single {
		m.fail(name, "must be %s, not %s", want, describe(n))
		return nil, value, false
	}
	value, err := read(n.GetToken().Value)
	if err != nil {
		m.fail(name, "must be %s", want)
	}
	return n, value, err == nil
}

func (m *mapping) boolean(name string) (o optional[bool]) {
	n, v, ok := scalar(m, name, "true or false", literal.Bool)
	if !ok {
		return o
	}
	if n.Type() != ast.BoolType {
		m.respell(n, strconv.FormatBool(v))
	}
	return given(v)
}

// number returns a key's number without checking its range.
func (m *mapping) number(name string) (o optional[float64]) {
	n, v, ok := scalar(m, name, "a number such as 8 or 1.5", literal.Float)
	if !ok {
		return o
	}
	if !basicNumber(n) {
		m.respell(n, strconv.FormatFloat(v, 'f', -1, 64))
	}
	return given(v)
}

// fewBytes is the size below which a number without a unit is probably meant as KiB or MiB.
const fewBytes = 1000

// integer is a key's integer or size, in the range of the schema.
func (m *mapping) integer(name string) (o optional[int64]) {
	if !m.has(name) {
		return o
	}
	key, want, read := m.key(name), "an integer below 2^63", literal.Int
	if key.Kind == KindSize {
		want, read = "a size such as 16MiB or 100MB", literal.Size
	}
	n, v, ok := scalar(m, name, want, read)
	if !ok {
		return o
	}
	if v < key.lowest || v > key.highest {
		m.fail(name, "is %d; must be %s", v, key.Range)
		return o
	}
	if _, err := literal.Int(n.GetToken().Value); err == nil && key.Kind == KindSize && v < fewBytes {
		m.doubt(m.where(name), m.keyPath(name), fmt.Sprintf("has no unit, so it means %d bytes; write %[1]dMiB, or %[1]dB if you mean bytes", v))
	}
	if !basicInteger(n) {
		m.respell(n, strconv.FormatInt(v, 10))
	}
	return given(v)
}

// duration is a key's duration, in the range of the schema.
func (m *mapping) duration(name string) (o optional[time.Duration]) {
	want := "an integer (seconds) or a duration such as 250ms or 1m30s"
	switch long, isLong := longTimes[name]; {
	case long.months:
		want = "a duration such as 12h, 30d or 52w; months and years have no unit"
	case isLong:
		want = "a duration such as 3h or 5h30m, not a time of day"
	}
	n, d, ok := scalar(m, name, want, literal.Seconds)
	if !ok {
		return o
	}
	if !basicDuration(n) {
		m.respell(n, formatDuration(d))
	}
	key := m.key(name)
	if d < 0 && basicInteger(n) {
		m.fail(name, "must be a number of seconds; allowed: %s", key.Range)
		return o
	}
	if d == 0 && name == "backend_ping_interval" {
		// 0 means the default.
		return given(time.Duration(key.preset))
	}
	if d < time.Duration(key.lowest) || d > time.Duration(key.highest) {
		m.fail(name, "is %s; must be %s", formatDuration(d), key.Range)
		return o
	}
	m.judgeDuration(name, n.GetToken().Value)
	m.later = m.later || unitWord.MatchString(n.GetToken().Value)
	return given(d)
}

// name is the name of a cluster or a host group; "" after an error.
func (m *mapping) name(name string) string {
	s, ok := m.text(name)
	if !ok {
		return ""
	}
	if !validName(s) {
		m.fail(name, "must be %s", nameRange)
		return ""
	}
	return s
}

func validName(s string) bool {
	if s == "" || len(s) > MaxName || !isAlphanumeric(s[0]) {
		return false
	}
	for i := range len(s) {
		if !isAlphanumeric(s[i]) && s[i] != '.' && s[i] != '_' && s[i] != '-' {
			return false
		}
	}
	return true
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// account is a MySQL account's user name; "" after an error.
func (m *mapping) account(name string) string {
	s, ok := m.text(name)
	if !ok {
		return ""
	}
	if s == "" || len(s) > MaxUserName || !utf8.ValidString(s) || !isPrintable(s) || strings.ContainsAny(s, " \u00a0") {
		m.fail(name, "must be %s", userRange)
		return ""
	}
	return s
}

// password is a key's password; the zero Ref after an error.
func (m *mapping) password(name string, dev bool) (Ref, bool) {
	n, ok := m.node(name)
	if !ok {
		return "", false
	}
	s, isText := n.(*ast.StringNode)
	if !isText && !dev {
		// A number or other scalar is a literal password too.
		m.fail(name, "%s", literalRefused)
		return "", false
	}
	if !isText {
		m.fail(name, "must be text, not %s%s", describe(n), quoteHint(n))
		return "", false
	}
	if err := checkRef(s.Value, dev); err != nil {
		m.fail(name, "%s", err)
		return "", false
	}
	ref := Ref(s.Value)
	if ref.Literal() {
		m.warnf(m.where(name), m.keyPath(name), "a literal password; only development mode accepts it")
	}
	return ref, true
}
