package text

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Gap separates two columns.
const Gap = "  "

// Style is how a cell is shown on a terminal.
type Style string

// The styles; a writer that is no terminal gets plain text.
const (
	Plain Style = ""
	Good  Style = "\x1b[32m"
	Bad   Style = "\x1b[31m"
	Weak  Style = "\x1b[2m"
	reset       = "\x1b[0m"
)

// Cell is one value of a table.
type Cell struct {
	Text  string
	Style Style
}

// Writer writes lines, fields and aligned tables. It escapes external strings, so they cannot control the terminal.
type Writer struct {
	// Named puts the servers' names into a text. Raw text and a column with the header ADDRESS do not pass through it.
	Named func(string) string

	w     *bufio.Writer
	color bool
}

// NewWriter returns a Writer, which shows styles only with color.
func NewWriter(w io.Writer, color bool) *Writer {
	return &Writer{w: bufio.NewWriter(w), color: color, Named: func(s string) string { return s }}
}

// Flush writes what is buffered, and returns the first write error.
func (t *Writer) Flush() error { return t.w.Flush() }

// Line writes one line.
func (t *Writer) Line(format string, args ...any) {
	t.w.WriteString(Printable(t.Named(fmt.Sprintf(format, args...)), false) + "\n")
}

// Marked writes one line in a style.
func (t *Writer) Marked(s Style, format string, args ...any) {
	t.w.WriteString(t.paint(Cell{Printable(t.Named(fmt.Sprintf(format, args...)), false), s}) + "\n")
}

// Raw writes multi-line text unchanged, except that it escapes control characters.
func (t *Writer) Raw(s string) { t.w.WriteString(Printable(s, true)) }

// Command writes one line that an operator may paste.
func (t *Writer) Command(line string) { t.w.WriteString(Printable(line, false) + "\n") }

// Title starts a part.
func (t *Writer) Title(s string) { t.w.WriteString("\n" + s + "\n") }

// Fields writes "name  value" lines with aligned values; pairs whose value is
// empty are left out.
func (t *Writer) Fields(pairs ...string) {
	width := 0
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			width = max(width, len(pairs[i]))
		}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			t.w.WriteString(Pad(pairs[i], width) + Gap + Printable(t.Named(pairs[i+1]), false) + "\n")
		}
	}
}

// Table writes rows under a header, aligned. A cell is a string, a cell, or
// anything that fmt prints; an empty one is shown as "-".
func (t *Writer) Table(header []string, rows [][]any) {
	widths := make([]int, len(header))
	for i, h := range header {
		widths[i] = utf8.RuneCountInString(h)
	}
	cells := make([][]Cell, len(rows))
	for r, row := range rows {
		cells[r] = make([]Cell, len(header))
		for i := range header {
			c := cellOf(row[i])
			if header[i] != "ADDRESS" {
				c.Text = Printable(t.Named(c.Text), false)
			}
			cells[r][i] = c
			widths[i] = max(widths[i], utf8.RuneCountInString(c.Text))
		}
	}
	heads := make([]Cell, len(header))
	for i, h := range header {
		heads[i] = Cell{Text: h, Style: Weak}
	}
	for _, row := range append([][]Cell{heads}, cells...) {
		var line strings.Builder
		for i, c := range row {
			if i > 0 {
				line.WriteString(Gap)
			}
			line.WriteString(t.paint(c))
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(c.Text)))
			}
		}
		t.w.WriteString(line.String() + "\n")
	}
}

// cellOf makes a cell of a value.
func cellOf(v any) Cell {
	var c Cell
	switch v := v.(type) {
	case Cell:
		c = v
	case string:
		c.Text = v
	default:
		c.Text = fmt.Sprint(v)
	}
	if c.Text = Printable(c.Text, false); c.Text == "" {
		c.Text = "-"
	}
	return c
}

// paint adds a cell's style on a terminal.
func (t *Writer) paint(c Cell) string {
	if !t.color || c.Style == Plain {
		return c.Text
	}
	return string(c.Style) + c.Text + reset
}

// Pad fills s with spaces to a width.
func Pad(s string, width int) string {
	return s + strings.Repeat(" ", max(0, width-utf8.RuneCountInString(s)))
}

// Printable escapes control characters, unprintable characters and invalid UTF-8. With lines it keeps newlines and
// tabs.
func Printable(s string, lines bool) string {
	clean := true
	for i, r := range s {
		if !shown(r, lines) || (r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD")) {
			clean = false
			break
		}
	}
	if clean {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD"):
			fmt.Fprintf(&b, "\\x%02x", s[i])
		case shown(r, lines):
			b.WriteRune(r)
		default:
			q := strconv.QuoteRune(r)
			b.WriteString(q[1 : len(q)-1])
		}
	}
	return b.String()
}

func shown(r rune, lines bool) bool {
	return unicode.IsPrint(r) || (lines && (r == '\n' || r == '\t'))
}
