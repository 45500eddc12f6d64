package text

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
)

func TestPrintable(t *testing.T) {
	for _, test := range []struct{ in, line, lines string }{
		{"plain ünïcode →", "plain ünïcode →", "plain ünïcode →"},
		{"a\x1b[2Jb", `a\x1b[2Jb`, `a\x1b[2Jb`},
		{"a\nb\tc", `a\nb\tc`, "a\nb\tc"},
		{"\r", `\r`, `\r`},
		{"\xff", `\xff`, `\xff`},
		{"\uFFFD", "\uFFFD", "\uFFFD"},
		{"right\u202eleft", `right\u202eleft`, `right\u202eleft`},
		{"", "", ""},
	} {
		if got := Printable(test.in, false); got != test.line {
			t.Errorf("line %q: %q, want %q", test.in, got, test.line)
		}
		if got := Printable(test.in, true); got != test.lines {
			t.Errorf("lines %q: %q, want %q", test.in, got, test.lines)
		}
	}
}

func TestTableAligns(t *testing.T) {
	rows := [][]any{{"ü", 1, "x"}, {"longer", 22, ""}, {Cell{"bad\n", Bad}, "", "end"}}
	var out bytes.Buffer
	text := NewWriter(&out, false)
	text.Table([]string{"A", "B", "C"}, rows)
	if err := text.Flush(); err != nil {
		t.Fatal(err)
	}
	want := "A       B   C\nü       1   x\nlonger  22  -\nbad\\n   -   end\n"
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", out.String(), want)
	}
	out.Reset()
	text = NewWriter(&out, true)
	text.Table([]string{"A", "B", "C"}, rows)
	if err := text.Flush(); err != nil {
		t.Fatal(err)
	}
	colored := out.String()
	for _, s := range []Style{Bad, Weak, reset} {
		if !strings.Contains(colored, string(s)) {
			t.Errorf("%q is not in %q", s, colored)
		}
		colored = strings.ReplaceAll(colored, string(s), "")
	}
	if colored != want {
		t.Errorf("without its colours it is:\n%s", colored)
	}
}

func TestUnits(t *testing.T) {
	for _, test := range []struct{ got, want string }{
		{view.Millis(1.25), "1.2 ms"}, {view.Millis(250), "250 ms"}, {view.Millis(1500), "1.50 s"}, {view.Millis(90_000), "1m30s"},
		{Age(-1), ""}, {Age(20), "20 ms ago"},
		{view.Size(1023), "1023 B"}, {view.Size(1536), "1.5 KiB"}, {view.Size(1 << 40), "1.0 TiB"},
		{Clock(time.Time{}), ""}, {Clock(time.Date(2026, 3, 1, 2, 3, 4, 5_000_000, time.UTC)), "2026-03-01 02:03:04.005"},
	} {
		if test.got != test.want {
			t.Errorf("got %q, want %q", test.got, test.want)
		}
	}
}
