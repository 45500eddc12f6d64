package roster

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// maxSeen bounds the certificates that wait for the leader to record them. A further one is recorded at its next connection.
const maxSeen = 1024

// Hello judges a connection's first request. It refuses a plain claim of a name whose daemon has moved its links to TLS.
// Connections that are open stay, so an enrolment lets no lease lapse.
func (r *Room) Hello(caller wire.Principal) error {
	if caller.Identity != nil {
		r.saw(caller)
		return nil
	}
	claimed := name{role: caller.Role, id: caller.ID}
	switch caller.Role {
	case api.RoleProxy:
		claimed.cluster = caller.Hello.Cluster
	case api.RoleAgent:
		claimed.id = caller.Hello.Address
	}
	if v := r.view.Load(); caller.TLS != nil || !v.linked(claimed) || v.row.Mode == fsm.TrustOpen { // with TLS it can only enrol
		return nil
	}
	err := api.Errorf(api.PlainRefused, "Hello: the %s %s is enrolled, and this caller has no certificate: if its host lost the key, "+
		"give it the join file of `zeroctl trust token %s %s --replace`", claimed.role, claimed.id, caller.Role, caller.ID)
	r.refusals.Log(api.Hello, caller, err)
	return err
}

// credentialFrom describes a caller's certificate.
func (r *Room) credentialFrom(caller wire.Principal) fsm.Credential {
	c := credentialOf(*caller.Identity)
	if c.Role == api.RoleOperator || c.Role == api.RoleViewer {
		if _, end, err := r.env.Trust.PeerUntil(caller.TLS); err == nil && end.Year() < 2262 { // where nanoseconds overflow
			c.Expires = end.UnixNano()
		}
	}
	return c
}

// news reports whether the state lacks the credential, or a part of it.
func news(state *fsm.State, c fsm.Credential) bool {
	return !(&fsm.AdoptCredential{Credential: c}).Recorded(state)
}

// saw notes a certificate that the roster has not issued, so that it can be listed and revoked by its name.
func (r *Room) saw(caller wire.Principal) {
	c, state := r.credentialFrom(caller), r.env.Store.State()
	if !news(state, c) {
		return
	}
	r.mu.Lock()
	if len(r.seen) < maxSeen {
		r.seen[c.Key] = c
	}
	r.mu.Unlock()
	r.nudge()
}

// unrecorded lists what saw has noted, and forgets what the state has meanwhile.
func (r *Room) unrecorded() []fsm.Credential {
	state := r.env.Store.State()
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.seen, func(_ string, c fsm.Credential) bool { return !news(state, c) })
	return slices.Collect(maps.Values(r.seen))
}
