package roster

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// maxSeen bounds the certificates that wait for the leader to record them. A further one is recorded at its next connection.
const maxSeen = 1024

// Hello judges a connection's first request. It refuses a plain claim of a name whose daemon has moved its links to TLS.
// Connections that are open stay, so an enrolment lets no lease lapse.
func (r *Registrar) Hello(caller wire.Principal) error {
	if caller.Identity != nil {
		if caller.Identity.Lapses && caller.ConnectionType == wire.ConnectionCommand { // it would get orders without a request
			return r.Listed(caller)
		}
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
func (r *Registrar) credentialFrom(caller wire.Principal) fsm.Credential {
	c := propose.Credential(*caller.Identity)
	person := c.Role == api.RoleOperator || c.Role == api.RoleViewer
	if !person && (!r.env.Trust.External() || r.env.Store.State().Credential(c.Key) != nil) {
		return c
	}
	switch _, end, err := r.env.Trust.PeerUntil(caller.TLS); {
	case err != nil || end.Year() >= 2262: // where nanoseconds overflow
	case person:
		c.Expires = end.UnixNano()
	default:
		c.Ends = end.UnixNano()
	}
	return c
}

// news reports whether the credential must be recorded, because the state lacks it or a part of it.
func news(state *fsm.State, c fsm.Credential) bool {
	return !(&fsm.AdoptCredential{Credential: c}).Recorded(state)
}

// saw notes a certificate that the roster has not issued, so that it can be listed and revoked by its name.
// The note's Issuer is the CA that signs for this keeper now. A keeper with a wrong join file verifies foreign certificates, its own among them.
func (r *Registrar) saw(caller wire.Principal) {
	c, roster := r.credentialFrom(caller), r.env.Trust.Roster()
	if c.Lapses || len(roster.Authorities) == 0 || caller.Identity.Fleet != roster.Fleet || !news(r.env.Store.State(), c) {
		return
	}
	c.Issuer = trust.Hash(roster.Authorities[len(roster.Authorities)-1])
	r.mu.Lock()
	if len(r.seen) < maxSeen {
		r.seen[c.Key] = c
	}
	r.mu.Unlock()
	r.nudge()
}

// unrecorded lists what saw has noted. It forgets what the state has meanwhile, and what was verified under a CA that this keeper has given up.
func (r *Registrar) unrecorded() (list []fsm.Credential) {
	state, roster := r.env.Store.State(), r.env.Trust.Roster()
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, c := range r.seen {
		if r.untrusted(roster.Authorities, c.Issuer) || !news(state, c) {
			delete(r.seen, key)
			continue
		}
		c.Issuer = "" // an older trusted CA may have signed
		list = append(list, c)
	}
	return list
}
