package lease

import (
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// Site returns the role in the newest grant. It is set before that grant's lease.
func (l *Lease) Site() api.SiteRole {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.site
}

// takeRole notes a grant's role, and reports whether the grant may renew the lease. A lease for writing never turns into one
// for following (R48). It ends at once, and the next begins after the fence, so neither a full disk nor a long write delays that.
func (l *Lease) takeRole(role api.SiteRole, seenOpen bool) (renews bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.site = role
	mayBeWritable := l.loose && (l.forWrites || seenOpen)
	if role.Writes() || !mayBeWritable {
		l.forWrites = role.Writes()
		return true
	}
	l.forWrites = true
	l.endEarly(clock.Now())
	l.tellGuard()
	l.wakeFencer()
	return false
}
