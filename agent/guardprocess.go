package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/transport/lease"
)

// GuardView is the guard's status, for metrics.
type GuardView struct {
	On    bool // a guard is configured
	Works bool
}

// takePost opens the guard's page, adopting the previous process's guard if one remains. After an error the agent runs
// without a guard.
func (a *Agent) takePost() {
	if a.cfg.Guard == nil {
		return
	}
	post, err := guard.Take(a.cfg.DataDir)
	a.sayGuard(err)
	if err == nil {
		a.post, a.lease.post = post, post
	}
}

// keepGuard keeps a guard running until ctx ends.
func (a *Agent) keepGuard(ctx context.Context) {
	if a.post != nil {
		a.post.Keep(ctx, a.cfg.Guard, a.sayGuard)
	}
}

// sayGuard raises or clears the alarm for a missing guard.
func (a *Agent) sayGuard(err error) {
	text := ""
	if err != nil {
		text = "nothing makes this server read-only if its agent dies now: " + err.Error()
	}
	a.mu.Lock()
	a.guarded = err == nil && a.post != nil
	a.mu.Unlock()
	a.warn(warnGuard, text)
}

// dismissGuard disarms the guard on a clean stop. The next agent usually starts at once, and semi-sync protects commits
// meanwhile. Without semi-sync the guard stays armed, except in a group of one server, which cannot get a second
// primary.
func (a *Agent) dismissGuard() {
	if a.post == nil {
		return
	}
	s, set := a.lastState().SemiSync, a.memory.Get().ReplicaSet
	sound, _ := s.Sound()
	if s.SourceEnabled && s.SourceActive && sound || set == a.db.Address() {
		a.post.Disarm()
		return
	}
	if fence, _ := a.post.Armed(); fence != 0 {
		a.log.Warn("the server becomes read-only unless an agent is started: its commits wait for no replica", "datasource", a.db.Address(), "in", lease.Until(fence))
	}
}

// leavePost closes the page shared with the guard.
func (a *Agent) leavePost() error {
	if a.post == nil {
		return nil
	}
	a.lease.mu.Lock()
	a.lease.post = nil
	a.lease.mu.Unlock()
	return a.post.Close()
}

// tell publishes the lease's deadlines to the guard. Every change of the lease calls tell under mu, before the lease
// can be used. The previous process's deadlines stay until a lease is known.
func (h *holding) tell() {
	switch {
	case h.post == nil:
	case !h.loose:
		h.post.Disarm()
	case h.bound && h.end != 0:
		h.post.Arm(h.end.Add(-h.times.Fence), h.end.Add(-h.times.Kill))
	}
}
