package confedit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// KeepSections gives a document the sections backup and notify of the live one, where it has none. Commands write those sections, so
// an operator's file or an older version often lacks them. notes has a sentence for each, which follows the document's name.
func KeepSections(text, live string) (kept string, notes []string, err error) {
	was, err := conf.Parse([]byte(live), conf.Options{Dev: true})
	if err != nil {
		return "", nil, fmt.Errorf("read the live version: %w", err)
	}
	source := &document{lines: linesOf(live)}
	kept, err = edit(func(d *document, c *conf.Config) error {
		for i := range c.HostGroups {
			g := &c.HostGroups[i]
			if j := formerGroup(was, c, g); j >= 0 && g.Backup.Storage == "" && was.HostGroups[j].Backup.Storage != "" {
				d.add(groupAt(i), source.entryLines(groupAt(j), "backup")...)
				notes = append(notes, fmt.Sprintf("has no section backup for host group %s, so the live policy stays: `zeroctl backup disable %[1]s` ends the backups", g.Name))
			}
		}
		if c.Notify == nil && len(was.Notify) > 0 {
			d.add(nil, source.entryLines(nil, "notify")...)
			notes = append(notes, "has no list notify, so the live receivers stay: `zeroctl notify remove NAME` removes one")
		}
		return source.err
	})(text)
	return kept, notes, err
}

// formerGroup returns the index in live of a host group of next, or -1. A group that is renamed has a server of one that is gone.
func formerGroup(live, next *conf.Config, g *conf.HostGroup) int {
	if i := slices.IndexFunc(live.HostGroups, func(old conf.HostGroup) bool { return old.Name == g.Name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(live.HostGroups, func(old conf.HostGroup) bool {
		_, stays := next.HostGroup(old.Name)
		return !stays && slices.ContainsFunc(old.Addresses(), func(address string) bool { return g.IndexOf(address) >= 0 })
	})
}

// entryLines returns the lines of a section's entry as they are written, without the indentation of its key.
func (d *document) entryLines(section path, key string) (lines []string) {
	_, below := d.enter(section)
	for _, e := range below {
		if e.name != key {
			continue
		}
		lines = append(lines, d.lines[e.line][e.column:])
		for _, line := range d.lines[e.line+1 : d.end(e)] {
			indent := len(line) - len(strings.TrimLeft(line, " "))
			lines = append(lines, line[min(indent, e.column):])
		}
	}
	return lines
}
