package confedit

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/tuning"
)

// SetSettings changes some of a host group's server settings. The value tuning.Default removes one.
func SetSettings(group string, values map[string]string) Edit {
	return editGroup(group, func(d *document, g *conf.HostGroup, at path) error { return d.setSettings(g, at, values) })
}

func (d *document) setSettings(g *conf.HostGroup, at path, values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value, spelled := values[name], ""
		err := tuning.Allowed(g.Flavor, name)
		if value != tuning.Default {
			spelled, err = strconv.Quote(value), tuning.Check(g.Flavor, name, value)
		}
		if err != nil {
			return err
		}
		if old, set := g.Settings[name]; !set || old != value {
			d.set(at.to("settings").to(name), spelled)
		}
	}
	return nil
}

// DeclareSettings is SetSettings for a caller that states all its values at each run. It changes only those that differ from its
// last run, so that an operator's changes stay. A comment remembers that run, and so is pushed and rolled back with the values.
func DeclareSettings(group string, declared map[string]string) Edit {
	mark := "#declared " + group + " "
	return editGroup(group, func(d *document, g *conf.HostGroup, at path) error {
		changes, record := map[string]string{}, mark+strings.Join(tuning.Pairs(declared), " ")
		maps.Copy(changes, declared)
		if i := slices.IndexFunc(d.lines, func(line string) bool { return strings.HasPrefix(line, mark) }); i >= 0 {
			if d.lines[i] == record {
				return nil
			}
			for pair := range strings.FieldsSeq(d.lines[i][len(mark):]) {
				name, last, _ := strings.Cut(pair, "=")
				if value, stays := declared[name]; stays && value == last {
					delete(changes, name)
				} else if !stays && g.Settings[name] == last {
					changes[name] = tuning.Default
				}
			}
			d.lines = slices.Delete(d.lines, i, i+1)
		}
		err := d.setSettings(g, at, changes)
		if len(declared) > 0 {
			d.lines = append(d.lines, record)
		}
		return err
	})
}
