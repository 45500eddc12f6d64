package change

import (
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

const maxOutline = 120 // bytes

// outline returns the statement's start without comments, and with ? for each value. Any of those may be a password.
func (s statement) outline() string {
	var b strings.Builder
	scanner, end := sqlscan.New(s.text, sqlquote.Mode{}), 0 // text in double quotes counts as a value, whatever the logged mode says
	for t := scanner.Next(); t.Kind != sqlscan.End; t = scanner.Next() {
		if t.From > end && b.Len() > 0 {
			b.WriteByte(' ')
		}
		end = t.To()
		literal := t.Kind == sqlscan.String || t.Kind == sqlscan.Number
		// Where a string with a backslash ends depends on the session's mode and character set.
		if literal && strings.Contains(t.Text, `\`) || !literal && b.Len()+len(t.Text) > maxOutline || b.Len() > maxOutline {
			return strings.ToValidUTF8(b.String(), "?") + "…"
		}
		if literal {
			t.Text = "?"
		}
		b.WriteString(t.Text)
	}
	if s.cut {
		b.WriteString("…")
	}
	return strings.ToValidUTF8(b.String(), "?")
}
