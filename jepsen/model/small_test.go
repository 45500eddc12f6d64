package model

import "testing"

// TestSmallModels (R28, R29, R32, R33, R34): each rule holds with all its guards, and fails without any one.
func TestSmallModels(t *testing.T) {
	if testing.Short() {
		t.Skip("make soak searches the model")
	}
	for _, m := range SmallModels() {
		if states, wrong, way := m.Search(""); wrong != "" || states < 32 {
			t.Errorf("%s with all guards: %d states, %s: %q", m.Rule, states, wrong, way)
		}
		for _, guard := range m.Mutants {
			states, wrong, way := m.Search(guard)
			if wrong == "" {
				t.Errorf("%s without %s: %d states, and nothing is wrong", m.Rule, guard, states)
			}
			t.Logf("without %s: %s: %q", guard, wrong, way)
		}
	}
}
