package conf

import (
	"slices"
	"strings"
)

// Merge combines two edits of base. Where both have changed the same lines or insert at one place, the result has both
// between conflict markers, and clean is false.
func Merge(base, yours, live []byte) (merged []byte, clean bool) {
	lines := wholeLines(base)
	a, b := changesOf(lines, yours), changesOf(lines, live)
	var out strings.Builder
	clean = true
	for from, to := 0, 0; from <= len(lines); from = to {
		to = from + 1
		for a.removed[to-1] && a.removed[to] || b.removed[to-1] && b.removed[to] {
			to++
		}
		was := strings.Join(lines[from:min(to, len(lines))], "")
		switch mine, theirs := strings.Join(a.becomes[from:to], ""), strings.Join(b.becomes[from:to], ""); {
		case mine == was, mine == theirs:
			out.WriteString(theirs)
		case theirs == was:
			out.WriteString(mine)
		default:
			out.WriteString("<<<<<<< yours\n" + mine + "=======\n" + theirs + ">>>>>>> live\n")
			clean = false
		}
	}
	return []byte(out.String()), clean
}

// wholeLines ends the last line too.
func wholeLines(content []byte) []string {
	if len(content) > 0 && content[len(content)-1] != '\n' {
		content = append(slices.Clip(content), '\n')
	}
	return splitLines(content)
}

// lineChanges says what becomes of each line of a document, and of its end.
type lineChanges struct {
	becomes []string // with the lines that are inserted before it
	removed []bool
}

func changesOf(base []string, next []byte) lineChanges {
	c := lineChanges{make([]string, len(base)+1), make([]bool, len(base)+1)}
	at := 0
	for _, e := range diffLines(base, wholeLines(next)) {
		switch {
		case e.op == '-':
			c.removed[at] = true
			at++
		case e.op == ' ':
			c.becomes[at] += e.line
			at++
		case at > 0 && c.removed[at-1]:
			c.becomes[at-1] += e.line
		default:
			c.becomes[at] += e.line
		}
	}
	return c
}
