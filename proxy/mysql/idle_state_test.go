package mysql

import "testing"

func TestIdlePhases(t *testing.T) {
	for _, c := range []struct {
		phase           idlePhase
		needsInspection bool
		due             [2]bool // at the first and the second sweep
	}{
		{idleRecorded, false, [2]bool{}},
		{idleNeedsInspection, true, [2]bool{}},
		{idleVerifyLater, true, [2]bool{false, true}},
	} {
		var i idleState
		if i.waiting() || i.needsInspection() || i.sweep() || i.wake() {
			t.Fatalf("a busy session is treated as idle: %+v", i)
		}
		i.begin(c.phase)
		if i.end() != nil {
			t.Errorf("phase %d: nobody has woken the session, and yet it has work", c.phase)
		}
		i.begin(c.phase)
		if due := [2]bool{i.sweep(), i.sweep()}; due != c.due || i.needsInspection() != c.needsInspection || i.periods != 2 {
			t.Errorf("phase %d: due %v, %+v", c.phase, due, i)
		}
		if !i.wake() || !i.waiting() || i.needsInspection() != c.needsInspection {
			t.Errorf("phase %d after wake: %+v", c.phase, i)
		}
		done := i.done
		if i.wake() || i.sweep() || done == nil || i.end() != done || i.waiting() || i.done != nil {
			t.Errorf("phase %d: all who wake a session must wait for one channel: %+v", c.phase, i)
		}
	}
}
