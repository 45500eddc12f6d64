package confedit

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// RaiseEdition sets the key edition, unless it is as high already. A new key goes first, above the comments of the first section.
func RaiseEdition(edition int) Edit {
	return edit(func(d *document, c *conf.Config) error {
		root := d.find(nil)
		if c.Edition >= edition || root == nil {
			return nil
		}
		switch entries, flow := entriesOf(root[0].value); {
		case c.Edition > 0:
			d.set(path{"edition"}, strconv.Itoa(edition))
		case flow: // the quotes keep JSON valid
			brace := root[0].value.GetToken().Position.Line - 1
			d.lines[brace] = strings.Replace(d.lines[brace], "{", fmt.Sprintf(`{"edition": %d,`, edition), 1)
		default:
			at := entries[0].line
			for at > 0 && strings.HasPrefix(strings.TrimSpace(d.lines[at-1]), "#") {
				at--
			}
			if at == 0 { // those comments are the file's heading
				at = entries[0].line
			}
			d.lines = slices.Insert(d.lines, at, fmt.Sprintf("%*sedition: %d", entries[0].column, "", edition))
		}
		return nil
	})
}

// SpellOutEdition sets the keys of an edition, for programs that do not know it. All must be keys of top-level sections.
func SpellOutEdition(edition int) Edit {
	return edit(func(d *document, _ *conf.Config) error {
		for _, row := range conf.Defaults() {
			if row.Edition <= edition {
				d.set(strings.Split(row.Key, "."), row.New)
			}
		}
		return nil
	})
}
