package trust

import (
	"errors"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// fleetMark separates the random part of a standing secret from the fleet's name. Earlier releases take the whole as the secret.
const fleetMark = "~"

// InitStanding is Init for containers, whose files nobody renews. None of the files expires, and the proxies' file serves only
// that cluster. The operator is "admin", the viewer is "console", and the fleet gets a random name.
func InitStanding(cluster string) (Files, error) {
	if cluster == "" || len(cluster) > maxName {
		return Files{}, errors.New("a standing secret for proxies needs their cluster's name, of 1 to 255 bytes")
	}
	a, err := NewAuthority("")
	if err != nil {
		return Files{}, err
	}
	operator, err := a.issueStanding(api.Identity{Role: api.RoleOperator, Name: "admin"})
	if err != nil {
		return Files{}, err
	}
	viewer, err := a.issueStanding(api.Identity{Role: api.RoleViewer, Name: "console"})
	if err != nil {
		return Files{}, err
	}
	id, _ := operator.Identity()
	keeper, proxy, agent := a.StandingToken(api.RoleKeeper), a.StandingToken(api.RoleProxy), a.StandingToken(api.RoleAgent)
	keeper.founding = &founding{
		Authority: string(a.PEM()), Operator: id, Standing: cluster,
		Digests: map[string]string{api.RoleProxy: proxy.Digest(), api.RoleAgent: agent.Digest()},
	}
	return Files{Operator: operator.File(), Viewer: viewer.File(), Keeper: keeper.File(), Proxy: proxy.File(), Agent: agent.File()}, nil
}

// issueStanding is Issue with a certificate that never expires.
func (a *Authority) issueStanding(id api.Identity) (*Holder, error) {
	h := New()
	key, err := h.nextKey()
	if err != nil {
		return nil, err
	}
	der, err := a.SignUntil(id, key.Public(), never)
	if err != nil {
		return nil, err
	}
	return h, h.Install(der, a.Roster(api.TrustClosed))
}

// StandingToken is NewToken for a standing secret. It names the fleet, because a CA's hash cannot tell another fleet from a replaced CA.
func (a *Authority) StandingToken(role string) *Join {
	j := NewToken(a.Hash(), role)
	j.secret += fleetMark + strings.ReplaceAll(a.Fleet(), ".", "_") // dots separate a token's parts
	return j
}

// Standing reports whether the secret comes from StandingToken, and returns its fleet.
func (j *Join) Standing() (fleet string, standing bool) {
	_, fleet, standing = strings.Cut(j.secret, fleetMark)
	return strings.ReplaceAll(fleet, "_", "."), standing
}

// StandingCluster returns the proxies' cluster. It is empty except in the keepers' file of InitStanding.
func (j *Join) StandingCluster() string {
	if j.founding == nil {
		return ""
	}
	return j.founding.Standing
}
