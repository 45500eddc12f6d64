package roster

import (
	"cmp"
	"context"
	"crypto"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxInvited = 1024
	// membersLook is the pause between two looks at the members while KeeperAddresses waits.
	membersLook = 250 * time.Millisecond
)

func (r *Registrar) invite(ctx context.Context, c *rpc.Request[api.InviteRequest]) (api.TokenAnswer, error) {
	req := c.Body
	switch {
	case req.Hosts < 0 || req.Hosts > maxInvited:
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "a token admits 1 to %d hosts", maxInvited)
	case req.ValidMs < 0 || req.ValidMs > longestTokenLife.Milliseconds():
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "a join token is valid for at most 30 days")
	}
	state, ca, err := r.signer(ctx)
	if err != nil {
		return api.TokenAnswer{}, err
	}
	role, err := invitedRole(state, req)
	if err != nil {
		return api.TokenAnswer{}, err
	}
	join := trust.NewToken(ca.Hash(), role)
	expires := r.env.Now().Add(cmp.Or(time.Duration(req.ValidMs)*time.Millisecond, defaultTokenLife))
	err = r.propose(ctx, &fsm.InviteHosts{Token: fsm.JoinToken{
		Digest: join.Digest(), Role: role, Cluster: req.Cluster, Accounts: req.Accounts,
		Hosts: uint32(max(req.Hosts, 1)), Expires: expires.UnixNano(), By: c.Caller.Identity.Name,
	}})
	if err != nil {
		return api.TokenAnswer{}, err
	}
	return api.TokenAnswer{Token: join.Token(), Expires: expires.UTC()}, nil
}

func (r *Registrar) joinHost(ctx context.Context, c *rpc.Request[api.HostJoinRequest]) (api.HostJoinAnswer, error) {
	answer, err := r.admitHost(ctx, c.Body)
	if err == nil {
		answer.Keepers = r.addresses()
		if answer.Accounts == "" {
			answer.Roster = r.refresh().roster
			answer.Groups, _ = r.env.Fleet()
		}
		return answer, nil
	}
	if !errors.Is(err, api.ErrNotLeader) && !errors.Is(err, api.ErrNoLeader) {
		r.refusals.Log(api.HostJoin, c.Caller, err)
	}
	return api.HostJoinAnswer{}, err
}

// admitHost spends the token last, so that a failure costs no use.
func (r *Registrar) admitHost(ctx context.Context, req api.HostJoinRequest) (answer api.HostJoinAnswer, err error) {
	id := api.Identity{Role: api.RoleOperator, Name: req.Name, Key: "none"}
	var public crypto.PublicKey
	if err = checkName(req.Name); err == nil && len(req.Request) > 0 {
		public, id.Key, err = trust.ParseRequest(req.Request)
	}
	if err != nil {
		return answer, err
	}
	state, ca, err := r.signer(ctx)
	if err != nil {
		return answer, err
	}
	if j := state.JoinToken(trust.Digest(req.Secret)); j != nil && j.Accounts != "" && public == nil {
		return r.offerLocal(state, j, req.Name)
	}
	until := r.env.Now().Add(trust.Lifetime).Truncate(time.Second)
	command := &fsm.JoinHost{Digest: trust.Digest(req.Secret), Credential: propose.Credential(id)}
	command.Credential.Issuer, command.Credential.Expires = ca.Hash(), until.UnixNano()
	// The caller has proved nothing yet. The command is previewed, so that refused callers cannot fill the log.
	if refusal := command.Preview(state, r.now()); refusal != nil {
		return answer, &api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg}
	}
	if fsm.SecretNamed(state, api.ProbeSecret) != nil {
		probe, err := r.ReadSecret(state, api.ProbeSecret)
		if err != nil {
			return answer, err
		}
		answer.ProbePassword = probe.Value
	}
	if public == nil {
		return answer, nil
	}
	known := state.Credential(id.Key)
	again := known != nil && known.Valid(r.now())
	if again && known.Expires != 0 {
		until = timeOf(known.Expires) // a spent token renews nothing
	}
	if answer.Certificate, err = ca.SignUntil(id, public, until); err != nil || again {
		return answer, err
	}
	return answer, r.propose(ctx, command)
}

func (r *Registrar) addresses() (list []string) {
	for _, m := range r.env.Members() {
		list = append(list, m.Address)
	}
	slices.Sort(list)
	return list
}

func (r *Registrar) keeperAddresses(ctx context.Context, c *rpc.Request[api.AddressList]) (api.AddressList, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	for {
		list, err := r.addresses(), r.env.Leads()
		if err != nil || !slices.Equal(list, c.Body.Keepers) || !wait.Tick(ctx, membersLook) {
			return api.AddressList{Keepers: list}, err
		}
	}
}
