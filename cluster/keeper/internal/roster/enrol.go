package roster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	defaultTokenLife = 24 * time.Hour
	longestTokenLife = 30 * 24 * time.Hour
	// beginTime is how long an enrolment waits for a group that is forming.
	beginTime = 2 * time.Second
	// roleTunnel is the role of a token that a tunnel client spends. It gives no certificate.
	roleTunnel = "tunnel"
)

// signer returns the leader's state, and the CA that signs.
func (r *Registrar) signer(ctx context.Context) (*fsm.State, *trust.Authority, error) {
	state, err := r.current(ctx)
	if err != nil {
		return nil, nil, err
	}
	r.refresh()
	switch ca := r.env.Trust.Authority(); {
	case r.env.Trust.External():
		return nil, nil, errOwnPKI
	case ca == nil || ca.Fleet() != state.Trust().Fleet:
		return nil, nil, api.Errorf(api.NotReady, "keeper %s leads and lacks the CA's key, so it can certify nobody: `zeroctl status` says what to do", r.env.Name())
	default:
		return state, ca, nil
	}
}

var errOwnPKI = api.Errorf(api.BadRequest, "this fleet's certificates come from an own PKI: have that PKI issue one")

func (r *Registrar) enrol(ctx context.Context, c *rpc.Request[api.EnrolRequest]) (api.EnrolAnswer, error) {
	if err := r.env.Leads(); err != nil {
		return api.EnrolAnswer{}, err
	}
	forming, cancel := context.WithTimeout(ctx, beginTime)
	r.awaitTrust(forming)
	cancel()
	answer, err := r.certify(ctx, c.Body)
	if err == nil {
		r.env.Log.Info("enrolled", "role", c.Body.Claim.Role, "name", c.Body.Claim.Name, "from", c.Caller.Remote)
	} else if !errors.Is(err, api.ErrNotLeader) && !errors.Is(err, api.ErrNoLeader) {
		r.refusals.Log(api.TrustEnrol, c.Caller, err)
		r.noteRefusal(c.Body.Claim, err, false)
	}
	return answer, err
}

func (r *Registrar) certify(ctx context.Context, req api.EnrolRequest) (api.EnrolAnswer, error) {
	id, err := daemonOf(req.Claim)
	if err != nil {
		return api.EnrolAnswer{}, err
	}
	public, key, err := trust.ParseRequest(req.Request)
	if err != nil {
		return api.EnrolAnswer{}, err
	}
	state, ca, err := r.signer(ctx)
	if err != nil {
		return api.EnrolAnswer{}, err
	}
	id.Key = key
	command := &fsm.Enrol{Digest: trust.Digest(req.Secret), Credential: propose.Credential(id)}
	command.Credential.Issuer = ca.Hash()
	if j := state.JoinToken(command.Digest); j != nil && j.Standing && j.Role == api.RoleProxy && j.Cluster == id.Cluster {
		command.Credential.Lapses = req.Claim.Lapses // a proxy of an earlier release would not enrol again
		if state, err = r.freeName(id); err != nil {
			return api.EnrolAnswer{}, err
		}
	}
	// The caller has proved nothing yet. The command is previewed, so that refused callers cannot fill the log.
	granted, refusal := state.PreviewEnrol(command, r.now())
	if refusal != nil {
		return api.EnrolAnswer{}, &api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg}
	}
	certificate, err := ca.Sign(identityOf(ca.Fleet(), granted), public)
	if err != nil {
		return api.EnrolAnswer{}, api.Errorf(api.BadRequest, "%s %q cannot be certified: %v", id.Role, id.Name, err)
	}
	if granted != state.Credential(key) { // a retry changes nothing, and must cost no entry either
		if err := r.propose(ctx, command); err != nil {
			return api.EnrolAnswer{}, err
		}
	}
	return api.EnrolAnswer{Certificate: certificate, Roster: r.refresh().roster}, nil
}

// daemonOf keeps the parts of a claim that belong to its role.
func daemonOf(claim api.Identity) (api.Identity, error) {
	id := api.Identity{Role: claim.Role, Name: claim.Name}
	switch claim.Role {
	case api.RoleProxy:
		if id.Cluster, id.Node = claim.Cluster, claim.Node; id.Cluster == "" {
			return id, api.Errorf(api.BadRequest, "a proxy enrols with its cluster")
		}
	case api.RoleAgent:
		if id.Datasource = claim.Datasource; id.Datasource == "" {
			return id, api.Errorf(api.BadRequest, "an agent must name its server to enrol")
		}
	case api.RoleKeeper, api.RoleNode:
	default:
		return id, api.Errorf(api.BadJoinToken, "no join token gives the role %.64q: an operator issues such identities with zeroctl", claim.Role)
	}
	return id, checkName(id.Name)
}

func checkName(name string) error {
	if name == "" || len(name) > 255 || strings.TrimSpace(name) != name || strings.ContainsFunc(name, unicode.IsControl) {
		return api.Errorf(api.BadRequest, "the name %.64q must have 1 to 255 bytes of text, with no blank at its ends", name)
	}
	return nil
}

func (r *Registrar) token(ctx context.Context, c *rpc.Request[api.TokenRequest]) (api.TokenAnswer, error) {
	if c.Body.Standing {
		return r.standingSecret(ctx, c.Body, c.Caller.Identity.Name)
	}
	req, roles := c.Body, []string{api.RoleKeeper, api.RoleProxy, api.RoleAgent, api.RoleNode, roleTunnel}
	switch {
	case !slices.Contains(roles, req.Role):
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "no join token for the role %.64q: one of %s", req.Role, strings.Join(roles, ", "))
	case req.Role != api.RoleProxy && (req.Cluster != "" || req.Node):
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "only a proxy's token names a cluster or grants node")
	case req.Role != api.RoleAgent && req.Datasource != "":
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "only an agent's token names a server")
	case req.ValidMs < 0 || req.ValidMs > longestTokenLife.Milliseconds():
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "a join token is valid for at most 30 days")
	}
	if err := cmp.Or(checkName(req.Name), r.notLocal(req)); err != nil {
		return api.TokenAnswer{}, err
	}
	_, ca, err := r.signer(ctx)
	if err != nil {
		return api.TokenAnswer{}, err
	}
	join := trust.NewToken(ca.Hash(), req.Role)
	expires := r.env.Now().Add(cmp.Or(time.Duration(req.ValidMs)*time.Millisecond, defaultTokenLife))
	err = r.propose(ctx, &fsm.AddJoinToken{Token: fsm.JoinToken{
		Digest: join.Digest(), Role: req.Role, Name: req.Name, Cluster: req.Cluster, Datasource: req.Datasource,
		Node: req.Node, Replace: req.Replace, Expires: expires.UnixNano(), By: c.Caller.Identity.Name,
	}})
	if err != nil {
		return api.TokenAnswer{}, err
	}
	return api.TokenAnswer{Token: join.Token(), Expires: expires.UTC()}, nil
}

func (r *Registrar) issue(ctx context.Context, c *rpc.Request[api.IssueRequest]) (api.IssueAnswer, error) {
	req := c.Body
	switch {
	case req.Role != api.RoleOperator && req.Role != api.RoleViewer && req.Role != api.RoleClient:
		return api.IssueAnswer{}, api.Errorf(api.BadRequest,
			"no identity file for the role %.64q: operator, viewer or client; daemons use `zeroctl trust token`", req.Role)
	case (req.Role == api.RoleClient) != (len(req.Prefixes) > 0):
		return api.IssueAnswer{}, api.Errorf(api.BadRequest, "a client needs the prefixes of its sections' ids, and no other role has any")
	}
	if err := checkName(req.Name); err != nil {
		return api.IssueAnswer{}, err
	}
	public, key, err := trust.ParseRequest(req.Request)
	if err != nil {
		return api.IssueAnswer{}, err
	}
	_, ca, err := r.signer(ctx)
	if err != nil {
		return api.IssueAnswer{}, err
	}
	id := api.Identity{Role: req.Role, Name: req.Name, Prefixes: req.Prefixes, Key: key}
	command := &fsm.IssueCredential{Credential: propose.Credential(id), Replace: req.Replace, Caller: c.Caller.Identity.Key}
	command.Credential.Issuer, command.Credential.By = ca.Hash(), c.Caller.Identity.Name
	until := r.env.Now().Add(trust.Lifetime).Truncate(time.Second)
	if req.Standing {
		until = time.Time{}
	} else if req.Role != api.RoleClient { // a client's certificate does not expire
		command.Credential.Expires = until.UnixNano()
	}
	certificate, err := ca.SignUntil(id, public, until)
	if err != nil {
		return api.IssueAnswer{}, api.Errorf(api.BadRequest, "%s %q cannot be certified: %v", id.Role, id.Name, err)
	}
	if err := r.propose(ctx, command); err != nil {
		return api.IssueAnswer{}, err
	}
	return api.IssueAnswer{Certificate: certificate, Roster: r.refresh().roster, Expires: timeOf(command.Credential.Expires)}, nil
}
