package fleet

import "github.com/zerokeeper/zero/fsm"

// DelayHold lets the proxies write on in the step stopping of a switch, until hold is called or the term ends. They get the
// grants of the step before, with its stamp, so for them the step begins with hold.
//
// R4: only the leader that is about to propose the step may call DelayHold, and it calls hold before it lists the proxies
// and orders one to stop. Every open grant then counts as a lease (R2), and has a lower stamp than that order (R8).
func (l *Leases) DelayHold(switchID string, term uint64) (hold func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.delayed == nil {
		l.delayed = map[string]uint64{}
	}
	l.delayed[switchID] = term
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.delayed, switchID)
	}
}

// forProxies returns a group as the proxies are told of it. The caller holds mu.
func (l *Leases) forProxies(g *fsm.HostGroup) *fsm.HostGroup {
	term, delayed := l.delayed[g.OpenSwitch]
	if !delayed || term != l.term() || g.Step != fsm.StepStopping {
		return g
	}
	before := *g
	before.Step = fsm.StepRequested
	return &before
}
