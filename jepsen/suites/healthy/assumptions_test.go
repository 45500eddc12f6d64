package healthy

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/model"
	"github.com/zerokeeper/zero/transport/finding"
)

// TestAssumptions holds the names in the table of jepsen/model/RULES.md to the code.
func TestAssumptions(t *testing.T) {
	assumed := map[string]bool{}
	for _, a := range model.Assumptions() {
		for _, id := range a.Rules {
			assumed[id] = true
		}
		if len(a.Kinds) == 0 && a.Note == "" {
			t.Errorf("%q needs a finding, or a note that says why none can exist", a.Text)
		}
		for _, kind := range a.Kinds {
			if !slices.Contains(finding.Kinds(), finding.Kind(kind)) {
				t.Errorf("%q: no finding has the kind %s", a.Text, kind)
			}
		}
		for _, name := range a.Entries {
			switch e := named(name); {
			case e == nil:
				t.Errorf("%q: the catalogue has no entry %s", a.Text, name)
			case !e.harmless() && !slices.ContainsFunc(e.kinds, func(kind string) bool { return slices.Contains(a.Kinds, kind) }):
				t.Errorf("%q: entry %s expects none of its kinds, but %q", a.Text, name, e.kinds)
			}
		}
	}
	for _, r := range model.Rules() {
		if !assumed[r.ID] {
			t.Errorf("%s has no assumption: add it to a row of jepsen/model/assumptions.go", r.ID)
		}
		delete(assumed, r.ID)
	}
	for id := range assumed {
		t.Errorf("an assumption names %s, which is no rule", id)
	}
}
