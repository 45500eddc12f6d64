package compare

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// part is a piece of a definition, with its name for an operator.
type part struct{ name, value string }

// definition describes an object. It is empty for one that does not exist.
type definition struct {
	facts   []part // alike in all versions
	printed []part // another version may spell or choose these differently
	table   string // of a trigger

	// stored names a table's columns. It is empty for other objects, and for a table on whose rows no client can rely.
	stored []string
}

func (d definition) exists() bool { return len(d.facts) > 0 }
func (d definition) all() []part  { return slices.Concat(d.facts, d.printed) }
func (d definition) firm() []part { return d.facts }

// digests ignores the order of parts.
func digests(definitions []definition, parts func(definition) []part) (list []string) {
	for _, d := range definitions {
		var lines []string
		for _, p := range parts(d) {
			lines = append(lines, p.name+null+p.value)
		}
		slices.Sort(lines)
		list = append(list, digest(lines))
	}
	return list
}

var referenced = regexp.MustCompile("(?:REFERENCES |nextval\\()(?:`[^`]*`\\.)?`([^`]*)`")

// depends names the other tables whose DDL can change the definition.
func (d definition) depends() (names []string) {
	if d.table != "" {
		names = append(names, d.table, "trigger") // dropping another one changes action_order
	}
	for _, p := range d.printed {
		if m := referenced.FindStringSubmatch(p.value); m != nil {
			names = append(names, m[1])
		}
	}
	return names
}

// compareDefinitions compares the definitions of the object in work. If they are unequal, it reads them again in a period without DDL on that
// object, and reports a difference that remains.
func (c *slice) compareDefinitions(ctx context.Context, seen []definition, read func(*server) (definition, error)) error {
	if allEqual(digests(seen, definition.all)) {
		return nil
	}
	if err := catchUp(ctx, c.servers, lagLimit); err != nil { // keeps the period short
		return err
	}
	period, err := watchDDL(ctx, c.logins, c.servers[0])
	if err != nil {
		return err
	}
	defer period.end()
	if seen, err = abreast(ctx, c.servers, lagLimit, read); err != nil || allEqual(digests(seen, definition.all)) {
		return err
	}
	var names []string
	for _, d := range seen {
		names = append(names, d.depends()...)
	}
	if err := period.spared(ctx, c.at.Object, names); err != nil {
		return err
	}
	parts := definition.all
	if c.versionsExplain(seen) {
		if parts = definition.firm; allEqual(digests(seen, parts)) {
			c.uncompared(fmt.Errorf("%s, but only between servers of different versions: compare SHOW CREATE by hand", c.contrast(seen, definition.all)))
			return nil
		}
	}
	d := api.DataDifference{Kind: c.at.Object.Kind, Sides: sidesOf(c.servers, digests(seen, parts)), Detail: c.contrast(seen, parts), Harmless: true}
	if held := heldOfPrimary(seen); !allEqual(held) { // a server that only differs in an index must not share the side of a loss
		d.Sides, d.Harmless = sidesOf(c.servers, held), false
		for i, s := range c.servers {
			if len(seen[i].stored) == 0 {
				d.Absent = append(d.Absent, s.address)
			}
		}
	}
	c.differs(d)
	return nil
}

// heldOfPrimary says for each server whether it has the table, and which of the primary's columns it lacks. Further columns, as
// during a rolling schema change, take nothing from clients.
func heldOfPrimary(seen []definition) (list []string) {
	for _, d := range seen {
		lacks := slices.DeleteFunc(slices.Clone(seen[0].stored), func(name string) bool { return slices.Contains(d.stored, name) })
		list = append(list, digest(len(d.stored) > 0, lacks))
	}
	return list
}

// versionsExplain reports whether all servers with the same facts and the same version print the same.
func (c *slice) versionsExplain(seen []definition) bool {
	firm, all := digests(seen, definition.firm), digests(seen, definition.all)
	for i, s := range c.servers {
		for j, other := range c.servers[:i] {
			if s.version == other.version && firm[i] == firm[j] && all[i] != all[j] {
				return false
			}
		}
	}
	return true
}

// contrast names the first part that some server lacks.
func (c *slice) contrast(seen []definition, parts func(definition) []part) string {
	var lacking []string
	holders := map[part]int{}
	for i, d := range seen {
		if !d.exists() {
			lacking = append(lacking, c.servers[i].address)
		}
		for _, p := range parts(d) {
			holders[p]++
		}
	}
	if len(lacking) > 0 {
		return "it does not exist on " + strings.Join(lacking, ", ")
	}
	for _, d := range seen {
		for _, p := range parts(d) {
			if holders[p] < len(seen) {
				return clip.Marked(p.name, maxReason) + " differs"
			}
		}
	}
	return "the definition differs"
}
