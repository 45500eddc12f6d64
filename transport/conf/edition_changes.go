package conf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Effect is what becomes of a [Default] when one configuration replaces another. Old and New are the values in those
// two. Consent is empty unless the replacement needs it.
type Effect struct {
	Default
	// For names the host groups or users. It is empty for the whole cluster.
	For []string `json:"for,omitempty"`
}

// ownersNamed bounds the names in an Effect's text.
const ownersNamed = 5

// String is one line, such as "switch.hung_after for orders: from 10s to 5s".
func (e Effect) String() string {
	subject := cmp.Or(e.Key, "behaviour")
	if len(e.For) > 0 {
		subject += " for " + strings.Join(e.For[:min(len(e.For), ownersNamed)], ", ")
	}
	if more := len(e.For) - ownersNamed; more > 0 {
		subject += fmt.Sprintf(" and %d more", more)
	}
	if e.Old == e.New {
		return subject + ": " + e.New
	}
	return fmt.Sprintf("%s: from %s to %s", subject, e.Old, e.New)
}

// EditionEffects follows the defaults of both configurations' editions. changed has the values that change because
// next leaves them to its edition. explicit has those that next sets itself.
func EditionEffects(live, next *Config) (changed, explicit []Effect) {
	for _, d := range defaults {
		if d.Edition > max(live.Edition, next.Edition) {
			continue
		}
		before, after := live.explicit[d.Key], next.explicit[d.Key]
		for _, owner := range slices.Sorted(maps.Keys(after)) {
			e := d
			e.Old = cmp.Or(before[owner], d.valueIn(live.Edition))
			e.New = cmp.Or(after[owner], d.valueIn(next.Edition))
			if after[owner] != "" || d.Edition > next.Edition {
				e.Consent = ""
			}
			switch {
			case after[owner] != "":
				explicit = withEffect(explicit, e, owner)
			case e.Old != e.New:
				changed = withEffect(changed, e, owner)
			}
		}
	}
	return changed, explicit
}

// withEffect gathers the owners that have the same values.
func withEffect(list []Effect, d Default, owner string) []Effect {
	i := slices.IndexFunc(list, func(e Effect) bool { return e.Default == d })
	if i < 0 {
		i, list = len(list), append(list, Effect{Default: d})
	}
	if owner != "" {
		list[i].For = append(list[i].For, owner)
	}
	return list
}

// editionRemovals says what a lower edition takes away, as when an old file is pushed.
func editionRemovals(live, next *Config) []string {
	if next.Edition >= live.Edition {
		return nil
	}
	lines := []string{fmt.Sprintf("lowers the defaults version from %d to %d: the line `edition: %[1]d` keeps it", live.Edition, next.Edition)}
	changed, _ := EditionEffects(live, next)
	for _, e := range changed {
		if e.Edition > next.Edition {
			lines = append(lines, fmt.Sprintf("changes %s. This no longer holds: %s", e, e.Doc))
		}
	}
	return lines
}
