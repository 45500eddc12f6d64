package console

import (
	"fmt"
	"html/template"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// absent stands for a value that is unknown.
const absent = "–"

var templateFuncs = template.FuncMap{
	"link":     link,
	"list":     func(items ...any) []any { return items },
	"sentence": sentence,
	"prose":    prose,
	"check":    phrase.CheckTitle,
	"plural":   view.Count,
	"kinds":    kindsOf,
	"runbook":  runbook,
	"outage":   func(s api.Switch) string { return view.Outage(&s) },
	"clock":    clock,
	"unixMS":   time.UnixMilli,
	"number":   numeric(number),
	"bytes":    numeric(func(n float64) string { return view.Size(uint64(max(n, 0))) }),
	"ms":       numeric(func(ms float64) string { return view.Millis(max(ms, 0)) }),
	"us":       numeric(func(us float64) string { return view.Micros(uint64(us)) }),
	"age":      numeric(func(ms float64) string { return span(time.Duration(ms * 1e6)) }),
	"percent":  numeric(func(part float64) string { return fmt.Sprintf("%.0f%%", 100*part) }),
	// at is a place in a drawing, as a share of its width.
	"at":  func(part float64) string { return fmt.Sprintf("%.2f%%", 100*min(max(part, 0), 1)) },
	"sum": func(a, b uint64) uint64 { return a + b },
	"div": func(a, b any) float64 { return valueOf(a) / max(valueOf(b), 1) },

	"operatorSkipsVote": phrase.OperatorSkipsVote,
}

// valueOf reads any number, or a pointer to one. Nil gives NaN.
func valueOf(n any) float64 {
	switch v := reflect.Indirect(reflect.ValueOf(n)); {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	case v.CanFloat():
		return v.Float()
	}
	return math.NaN()
}

func numeric(format func(float64) string) func(any) string {
	return func(n any) string {
		if v := valueOf(n); !math.IsNaN(v) {
			return format(v)
		}
		return absent
	}
}

// number groups the thousands. Only a number below 10 keeps a decimal.
func number(n float64) string {
	if n < 10 {
		return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0")
	}
	digits := strconv.FormatFloat(n, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// span words an age in its largest sensible unit.
func span(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

// clock is a time in UTC, as zeroctl prints it.
func clock(t time.Time) string {
	if t.IsZero() {
		return absent
	}
	return t.UTC().Format(time.DateTime)
}

// sentence ends a message with a full stop. It begins with a capital, unless the first word may be a name.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	first, _, _ := strings.Cut(text, " ")
	if !strings.ContainsFunc(first, func(r rune) bool { return !unicode.IsLetter(r) }) {
		r, n := utf8.DecodeRuneInString(text)
		text = string(unicode.ToUpper(r)) + text[n:]
	}
	return strings.TrimSuffix(text, ".") + "."
}

// piece is a part of a message.
type piece struct {
	Text string
	Code bool
}

// prose finds the commands that a message has in backticks.
func prose(text string) []piece {
	parts := strings.Split(text, "`")
	if len(parts)%2 == 0 {
		return []piece{{Text: text}}
	}
	pieces := make([]piece, len(parts))
	for i, part := range parts {
		pieces[i] = piece{part, i%2 == 1}
	}
	return pieces
}
