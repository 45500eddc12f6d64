package conf

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/tuning"
)

const settingsKey = "settings"

// HasSettings reports whether a host group has the key settings, which programs below feature level 20 cannot parse.
func (c *Config) HasSettings() bool {
	return slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.Settings != nil })
}

// readSettings reads a host group's section settings. The agents judge what needs their hosts or their servers.
func readSettings(group *mapping, flavor string) map[string]string {
	n, ok := group.node(settingsKey)
	if !ok {
		return nil
	}
	section, ok := n.(*ast.MappingNode)
	if !ok {
		group.fail(settingsKey, "must be a mapping, not %s", describe(n))
		return nil
	}
	values := map[string]string{}
	for _, entry := range section.Values {
		name := entry.Key.GetToken().Value
		value, err := settingValue(flavor, name, entry.Value)
		if _, twice := values[name]; twice {
			err = fmt.Errorf("%s is given twice", name)
		}
		if err != nil {
			group.errorf(positionOf(entry.Key), group.keyPath(settingsKey), "%s", err)
			continue
		}
		values[name] = tuning.Basic(name, value) // older agents get it too
		group.later = group.later || tuning.Advised(name) || values[name] != value
		at, path := positionOf(entry.Key), group.keyPath(settingsKey)+"."+name
		group.ambiguity(at, path, tuning.Misread(name, value))
		group.doubt(at, path, tuning.Doubt(name, value))
	}
	return values
}

// settingValue takes a value as it is written, because YAML readers disagree on ON and 010.
func settingValue(flavor, name string, n ast.Node) (string, error) {
	if spelled, listed := tuning.Name(name); listed && spelled != name {
		return "", fmt.Errorf("write %s as %s", name, spelled)
	}
	if err := tuning.Allowed(flavor, name); err != nil {
		return "", err
	}
	if _, single := n.(ast.ScalarNode); !single || n.Type() == ast.NullType {
		return "", fmt.Errorf(`%s needs one value; the empty one is ""`, name)
	}
	value := n.GetToken().Value
	return value, tuning.Check(flavor, name, value)
}

// removedSettings is the sentence of Removals about a host group's settings, if it loses any.
func removedSettings(live, next *HostGroup) []string {
	gone := slices.DeleteFunc(slices.Sorted(maps.Keys(live.Settings)), func(name string) bool {
		_, kept := next.Settings[name]
		return kept
	})
	if len(gone) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("removes settings of host group %s (%.300s): each server returns to its own values", live.Name, strings.Join(gone, ", "))}
}
