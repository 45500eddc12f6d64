package sites

import (
	"context"
	"encoding/json"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

// errUnknown tells an unproved caller nothing about the fleet.
var errUnknown = api.Errorf(api.BadJoinToken, "no pair of sites and no invitation has this key")

// Service answers a Call on the leader. A call may come more than once. Only the other site can read the answer.
type Service func(context.Context, *fsm.State, *fsm.HostGroup) (any, error)

// Serve adds a Service. It must be called before the keeper takes requests.
func (s *Sites) Serve(name string, service Service) { s.services[name] = service }

func (s *Sites) answer(ctx context.Context, c *rpc.Request[sitekey.Call]) (sitekey.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceTime)
	defer cancel()
	call := c.Body
	if s.Env.Leads() != nil {
		return s.forward(ctx, call)
	}
	var q question
	key := s.keyOf(s.Env.Store.State(), call)
	if call.Open(key, &q) != nil {
		return sitekey.Answer{}, errUnknown
	}
	if fsm.Suspended(s.Env.Store.State()) {
		return sitekey.Answer{}, api.Errorf(api.NotReady, "its keepers were restored from a snapshot, and have not heard their agents")
	}
	var r reply
	data, err := s.serve(ctx, call, q)
	if err == nil {
		r.Data, err = json.Marshal(data)
	}
	r.Code, r.Error = api.CodeOf(err)
	state := s.Env.Store.State()
	if call.From != sitekey.Guest && s.keyOf(state, call) != key { // the pair has ended while the call was held
		return sitekey.Answer{}, errUnknown
	}
	r.Report = s.report(state, state.Group(call.HostGroup))
	return call.SealAnswer(key, r)
}

// forward passes a call to the leader, because the other site may reach only a load balancer. The leader trusts only the seal.
func (s *Sites) forward(ctx context.Context, call sitekey.Call) (answer sitekey.Answer, _ error) {
	if leader := s.Env.Leader(); !call.Forwarded && leader.Address != "" && leader.ID != s.Env.MemberID() {
		call.Forwarded = true
		err := rpc.Call(ctx, rpc.To(s.Env.CallAt, leader.Address), api.SiteCall, nil, call, &answer)
		if err == nil || has(err, api.BadJoinToken) {
			return answer, err
		}
	}
	return answer, api.Errorf(api.NoLeader, "this keeper reaches no leader")
}

// keyOf returns the key that a call must have, or "".
func (s *Sites) keyOf(state *fsm.State, call sitekey.Call) string {
	var name string
	switch g := state.Group(call.HostGroup); {
	case g == nil || g.Removed:
		return ""
	case call.From == sitekey.Guest && s.now() < g.Site.Invited:
		name = sitekey.TokenSecret(g.Name)
	case g.Site.Paired() && call.From == sitekey.Inviter+sitekey.Follower-g.Site.Peer.Side:
		name = sitekey.KeySecret(g.Name)
	default:
		return ""
	}
	key, _ := s.Secrets.Read(state, name) // a finding reports an unreadable secret
	return key.Value
}

func (s *Sites) serve(ctx context.Context, call sitekey.Call, q question) (any, error) {
	state := s.Env.Store.State()
	g := state.Group(call.HostGroup)
	switch {
	case q.Name == callOffer:
		password, err := s.Secrets.Read(state, site.PasswordSecret(g.Name))
		if err != nil {
			return nil, err
		}
		c, err := s.clients(state, g)
		return offer{password.Value, c}, err
	case q.Name == callJoin && call.From == sitekey.Guest:
		return nil, s.admit(ctx, call, q)
	case call.From == sitekey.Guest:
		return nil, errUnknown
	case q.Name == callCheck:
		if err := s.Switches.CheckRole(ctx, g.Name, fsm.KindDemote, fsm.SiteChange{From: g.Site.Epoch, To: g.Site.Epoch + 1}); err != nil {
			return nil, err
		}
		return s.clients(state, g)
	case q.Name == callClients:
		return s.clients(state, g)
	case s.services[q.Name] != nil:
		return s.services[q.Name](ctx, state, g)
	case q.Name != "":
		return nil, refused("its keepers do not know the call %.64q: upgrade them", q.Name)
	}
	err := s.hear(ctx, g, q.Report, false)
	if q.Known != nil {
		s.hold(ctx, g.Name, *q.Known)
	}
	return nil, err
}

// hold waits for news, so that a demotion's commit reaches the other site in half a round trip.
func (s *Sites) hold(ctx context.Context, group string, known news) {
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	for wait.Sleep(ctx, 5*time.Millisecond) { // every write of a section changes the state
		changed := s.Env.Store.Changed()
		if s.news(s.Env.Store.State().Group(group)) != known {
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}
