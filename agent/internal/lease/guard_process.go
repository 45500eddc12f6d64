package lease

import (
	"context"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// takePost opens the guard's page, adopting the previous process's guard if one remains. After an error the agent runs
// without a guard.
func (l *Lease) takePost() {
	if l.cfg.Guard == nil {
		return
	}
	post, err := guard.Take(l.cfg.Dir)
	if err != nil {
		l.reportGuard(err)
		return
	}
	l.post = post
}

func (l *Lease) guardPost() *guard.Post {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.post
}

// KeepGuard keeps a guard process running until ctx ends, if one is configured.
func (l *Lease) KeepGuard(ctx context.Context) {
	if post := l.guardPost(); post != nil {
		post.Keep(ctx, l.cfg.Guard, l.reportGuard)
	}
}

// ExpectFlavor tells the guard the flavor of the host group. Call it before the group's grant renews the lease.
func (l *Lease) ExpectFlavor(f mysql.Flavor) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.post != nil {
		l.post.ExpectFlavor(f)
	}
}

// Guarded reports whether the guard process works.
func (l *Lease) Guarded() bool { return l.guarded.Load() }

// reportGuard raises or clears the alarm for a missing guard.
func (l *Lease) reportGuard(err error) {
	text := ""
	if err != nil {
		text = "nothing makes this server read-only if its agent dies now: " + err.Error()
	}
	l.guarded.Store(err == nil)
	l.cfg.Alarms.SetWarning(finding.GuardDown, text)
}

// DismissGuard disarms the guard on a clean stop. The next agent usually starts at once, and semi-sync protects commits
// meanwhile. Without semi-sync the guard stays armed, except in a group of one server, which cannot get a second
// primary.
func (l *Lease) DismissGuard(m rolestate.Memory, s mysql.SemiSync) {
	post := l.guardPost()
	if post == nil || l.killPostponed() {
		return
	}
	if sound, _ := s.Sound(); s.SourceEnabled && s.SourceActive && sound || m.ReplicaSet == m.Address {
		post.Disarm()
		return
	}
	if fence, _ := post.Armed(); fence != 0 {
		l.cfg.Log.Warn("the server becomes read-only unless an agent is started: its commits wait for no replica",
			"datasource", m.Address, "in", clock.Until(fence))
	}
}

// Close notes the agent's clean stop, and closes the page shared with the guard.
func (l *Lease) Close() error {
	l.noteStop()
	l.mu.Lock()
	post := l.post
	l.post = nil
	l.mu.Unlock()
	if post == nil {
		return nil
	}
	return post.Close()
}

// tellGuard publishes the lease's deadlines to the guard. Every change of the lease calls tellGuard under mu, before the lease
// can be used. The previous process's deadlines stay until a lease is known.
func (l *Lease) tellGuard() {
	switch {
	case l.post == nil:
	case !l.loose:
		l.post.Disarm()
	case l.bound && l.end != 0 && !l.inherited:
		l.post.Arm(l.end.Add(-l.times.Fence), l.end.Add(-l.times.Kill))
	}
}

// SetParked tells the guard whether a switch has parked the replica.
func (l *Lease) SetParked(parked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.post != nil {
		l.post.SetParked(parked)
	}
}
