package setup

import "testing"

func TestOnlyANewGroupIsSeeded(t *testing.T) {
	for name, c := range map[string]struct {
		grouped, isNew, waits bool
		change                func(*podKeepers)
	}{
		"a new group":      {isNew: true},
		"a lost volume":    {grouped: true},
		"and lost keepers": {change: func(k *podKeepers) { k.Agents[2].Applied, k.Agents[2].Role = "0-1-4", roleReplica }},
		"a silent server":  {waits: true, change: func(k *podKeepers) { k.Agents[2].Connected = false }},
	} {
		k := threePods(t, c.grouped)
		k.Agents[0].Connected = false
		if c.change != nil {
			c.change(k)
		}
		if isNew, err := k.declare(t, "abc").IsNew(t.Context()); isNew != c.isNew || (err != nil) != c.waits {
			t.Errorf("%s: got %v, %v", name, isNew, err)
		}
	}
}
