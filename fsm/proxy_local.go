package fsm

import (
	"slices"
	"strings"
)

// IsLocal reports whether the proxy serves only named accounts, on an application's host.
func (p *Proxy) IsLocal() bool { return p.Accounts != "" }

// Proxies are the proxies of a cluster, of all clusters when it is empty.
//
// R46: the local proxies are left out, so that no decision counts them unless it asks for AllProxies.
func (s *State) Proxies(cluster string) []*Proxy {
	return slices.DeleteFunc(s.AllProxies(cluster), (*Proxy).IsLocal)
}

// enrolLocal spends one use of an invitation for local proxies. The host chooses only its name.
func (t *txn) enrolLocal(j *JoinToken, claim Credential) ([]byte, *Refusal) {
	if claim.Role != roleProxy || claim.Cluster != j.Cluster || claim.Node {
		return nil, badInvitation("the token is only for a local proxy of cluster " + j.Cluster)
	}
	listed := first[Proxy](t.Txn, tableProxies, key(claim.Cluster, claim.Name))
	ofFleet := slices.ContainsFunc(all[Credential](t.Txn, tableCredentials, nil), func(o *Credential) bool {
		return o.Name == claim.Name && o.Accounts == "" && o.Valid(t.header.Time)
	})
	if ofFleet || listed != nil && !listed.IsLocal() && listed.Status != StatusUnreg || strings.Contains(claim.Name, instanceMark) {
		return nil, refuse(CodeConflict, "the name %s is not free for a local proxy: give another with --name", claim.Name)
	}
	claim.Accounts = j.Accounts
	return (&JoinHost{Digest: j.Digest, Credential: claim}).apply(t)
}
