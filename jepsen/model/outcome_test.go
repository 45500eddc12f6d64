package model

import "testing"

// TestOutcomeModel (R40): the rule holds, each guard is needed, and the proxy reaches both answers after two failures.
func TestOutcomeModel(t *testing.T) {
	reached := map[outcomePhase]bool{}
	states, wrong, way := explore(outcomeState{}, func(s outcomeState, step func(bool, string, func(*outcomeState))) {
		reached[s.Phase] = reached[s.Phase] || s.Failures == outcomeFailures
		outcomeSteps("")(s, step)
	})
	t.Logf("%d states", states)
	if wrong != "" || !reached[outcomeConfirmed] || !reached[outcomeReplayed] {
		t.Errorf("%s: %q; phases reached: %v", wrong, way, reached)
	}
	for _, guard := range outcomeGuards {
		_, wrong, way := explore(outcomeState{}, outcomeSteps(guard))
		t.Logf("without %s: %s: %q", guard, wrong, way)
		if wrong == "" {
			t.Errorf("nothing is wrong without %s", guard)
		}
	}
}
