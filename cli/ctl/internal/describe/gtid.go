package describe

import (
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/gtid"
)

// CommonSet is what all MySQL sets of a table share. A set names every earlier primary, so the table shows only what each
// server has beyond the common part.
type CommonSet struct{ gtid.Set }

// CommonOf intersects the MySQL sets among the texts. Without any, the result is empty.
func CommonOf(texts ...string) (common CommonSet) {
	first := true
	for _, text := range texts {
		switch set, _ := gtid.Parse(text); { // an unreadable text is shown as it is
		case !set.IsMySQL():
		case first:
			common.Set, first = set, false
		default:
			common.Set = common.Intersect(set)
		}
	}
	return common
}

// Cell words one of the texts.
func (c CommonSet) Cell(text string) string {
	set, _ := gtid.Parse(text)
	switch more := set.Minus(c.Set); {
	case c.Empty() || !set.IsMySQL():
		return text
	case more.Empty():
		return "common"
	default:
		return "common + " + more.String()
	}
}

// Explain shows the common part below the table.
func (c CommonSet) Explain(t *text.Writer) {
	t.Fields(setFields("common", c.String())...)
}

// setFields gives each UUID of a set a line of its own.
func setFields(name, set string) (fields []string) {
	for entry := range strings.SplitSeq(set, ",") {
		fields, name = append(fields, name, entry), ""
	}
	return fields
}
