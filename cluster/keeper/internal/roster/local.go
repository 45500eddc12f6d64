package roster

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// maxAccounts bounds the names of a local proxy's accounts in bytes, because its certificate has them.
const maxAccounts = 2048

// invitedRole returns the role that an invitation gives.
func invitedRole(state *fsm.State, req api.InviteRequest) (string, error) {
	switch {
	case req.Accounts == "" && req.Cluster == "":
		return api.RoleOperator, nil
	case len(req.Accounts) > maxAccounts:
		return "", api.Errorf(api.TooLarge, "the names of a local proxy's accounts have more than %d bytes: name fewer", maxAccounts)
	case req.Cluster == "" || state.LiveConfig(req.Cluster) == nil:
		return "", api.Errorf(api.KeyMissing, "there is no cluster %.64q: `zeroctl config list` shows them", req.Cluster)
	case state.Trust().Mode != fsm.TrustClosed:
		return "", api.Errorf(api.Conflict, "this fleet does not require mTLS, so every host that reaches a keeper is an operator: run `zeroctl trust close` first")
	}
	for name := range strings.SplitSeq(req.Accounts, ",") {
		if err := checkName(name); err != nil {
			return "", err
		}
	}
	return api.RoleProxy, nil
}

// offerLocal tells a host what its token is for, if the enrolment would succeed. It spends nothing, and so shows no secret.
func (r *Registrar) offerLocal(state *fsm.State, j *fsm.JoinToken, name string) (api.HostJoinAnswer, error) {
	claim := fsm.Credential{Key: "none", Role: api.RoleProxy, Name: name, Cluster: j.Cluster}
	if _, refusal := state.PreviewEnrol(&fsm.Enrol{Digest: j.Digest, Credential: claim}, r.now()); refusal != nil {
		return api.HostJoinAnswer{}, &api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg}
	}
	return api.HostJoinAnswer{Accounts: j.Accounts, Cluster: j.Cluster}, nil
}

// notLocal refuses a token that would give a local proxy's host all rights of a proxy.
func (r *Registrar) notLocal(req api.TokenRequest) error {
	for _, c := range r.env.Store.State().Credentials() {
		if c.Accounts != "" && c.Role == req.Role && c.Name == req.Name && c.Valid(r.now()) {
			return api.Errorf(api.Conflict, "%s is a local proxy, and this token would give it every account and a vote: use `zeroctl invite --replace %[1]s`", c.Name)
		}
	}
	return nil
}

func (r *Registrar) leaveHost(ctx context.Context, c *rpc.Request[struct{}]) (rpc.None, error) {
	if !scope.IsLocal(c.Caller) {
		return rpc.None{}, api.Errorf(api.Forbidden, "only a local proxy revokes its own key: use `zeroctl trust revoke`")
	}
	if _, err := r.current(ctx); err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, r.propose(ctx, &fsm.RevokeCredentials{Credentials: []fsm.Credential{propose.Credential(*c.Caller.Identity)}})
}
