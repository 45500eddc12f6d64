package fsm

import (
	"math"
	"strings"
)

// StandingLevel is the feature level of standing join secrets.
const StandingLevel = 18

// withdrawnPrefix begins the revoked key that stands for a withdrawn standing secret. The daemons store it with the other
// revocations, and so bring it back to keepers that have lost their state.
const withdrawnPrefix = "withdrawn-"

func (j *JoinToken) withdrawal() string { return withdrawnPrefix + j.Digest[:len(j.Digest)/2] }

// Withdrawal reports whether the row stands for a withdrawn standing secret, and so for no identity.
func (c *Credential) Withdrawal() bool { return strings.HasPrefix(c.Key, withdrawnPrefix) }

// withdraw drops a token. It reports a change as revoke does.
func (j *JoinToken) withdraw(t *txn) bool {
	t.drop(tableJoinTokens, j)
	return j.Standing && t.revoke(Credential{Key: j.withdrawal()})
}

// dropWithdrawn ends the standing secrets whose withdrawal a merge has brought back.
func (t *txn) dropWithdrawn() {
	for _, j := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if j.Standing && t.credential(j.withdrawal()) != nil {
			t.drop(tableJoinTokens, j)
		}
	}
}

// SetStandingSecret stores the secret that enrols any agent, or any proxy of one cluster, and withdraws the former one.
type SetStandingSecret struct {
	Digest, Role, Cluster string
	By                    string // the operator
}

func (*SetStandingSecret) commandType() Type { return typeSetStandingSecret }

func (c *SetStandingSecret) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	if t.credential((&JoinToken{Digest: c.Digest}).withdrawal()) != nil {
		return nil, refuse(CodeBadJoinToken, "that standing secret was withdrawn: make a new one with `zeroctl trust standing %s`", c.Role)
	}
	if refusal := c.add(t); refusal != nil {
		return nil, refusal
	}
	for _, old := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if old.Standing && old.Role == c.Role && old.Cluster == c.Cluster && old.Digest != c.Digest && old.withdraw(t) {
			t.putTrust(new(*row))
		}
	}
	return nil, t.checkRevoked()
}

func (c *SetStandingSecret) add(t *txn) *Refusal {
	if c.Role != roleProxy && c.Role != roleAgent || (c.Role == roleProxy) != (c.Cluster != "") {
		return refuse(CodeBadRequest, "a standing secret is for all agents, or for the proxies of one cluster")
	}
	return t.addJoinToken(&JoinToken{Digest: c.Digest, Role: c.Role, Cluster: c.Cluster, By: c.By, Standing: true, Expires: math.MaxInt64})
}

// standingRefusal refuses the claims that a standing secret does not serve. The revocation of an agent frees its name and its
// datasource, which a server cannot change. A revoked proxy's name stays out.
func (j *JoinToken) standingRefusal(claim *Credential, rivals []*Credential) *Refusal {
	switch {
	case claim.isNode():
		return badToken(claim, "a standing secret makes no node")
	case j.Cluster != claim.Cluster:
		return refuse(CodeBadJoinToken, "the standing secret is for the cluster %s, not %s: correct --cluster, or use `zeroctl trust standing proxy --cluster %[2]s`",
			j.Cluster, claim.Cluster)
	case len(rivals) == 0:
		return nil
	case rivals[0].Lapses:
		return refuse(CodeConflict, "proxy %s is enrolled with another key, which lapses some seconds after that proxy has ended: if it runs on, give this one another --name", claim.Name)
	case claim.Role == roleAgent:
		return refuse(CodeConflict, "agent %s is enrolled for %s with another key: if its volume was lost, run `zeroctl trust revoke agent %[1]s --key %.12[3]s`, and this agent enrols by itself",
			rivals[0].Name, rivals[0].Datasource, rivals[0].Key)
	}
	return enrolledAlready(rivals[0])
}

// LapseKeys drops the keys of proxies that are gone. The leader has chosen them. They need no revocation, because keepers refuse
// such a key unless they list it.
type LapseKeys struct {
	Keys []string
}

func (*LapseKeys) commandType() Type { return typeLapseKeys }

func (c *LapseKeys) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	store := t.touchTrust
	for _, k := range c.Keys {
		if old := t.credential(k); old != nil && old.Lapses && old.Revoked == 0 {
			t.drop(tableCredentials, old)
			if old.Generation > 0 || old.Due != 0 { // the daemons' roster names it
				store = t.putTrust
			}
		}
	}
	store(row)
	return nil, nil
}
