package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// reachWithin bounds another keeper's part of a test.
const reachWithin = 5 * time.Second

// test sends one message, and meanwhile has the other keepers connect, because any of them may have to send.
func (m *Messenger) test(ctx context.Context, c *rpc.Request[api.NotifyTestRequest]) (api.NotifyTestAnswer, error) {
	answer := api.NotifyTestAnswer{Leader: m.Env.Name(), Unreached: map[string]string{}}
	r, secret, err := m.tested(ctx, c.Body)
	if err == nil {
		err = propose.Announce(ctx)
	}
	if err != nil {
		return answer, err
	}
	now := m.Env.Now()
	var sending sync.WaitGroup
	sending.Go(func() {
		answer.Answer, err = receiver.Try(ctx, r, receiver.Message{
			Incident: incidentID(receiver.Test, now.UnixNano()), Event: receiver.Test, Keeper: answer.Leader, Time: now.UTC(),
			Title:    fmt.Sprintf("receiver %s of cluster %s works", c.Body.Name, c.Body.Cluster) + atSite(m.Env.Store.State()),
			Happened: []string{c.Caller.ID + " has asked for this test."}, Do: []string{"Nothing."},
		})
	})
	for _, peer := range askPeers[struct{}](ctx, m, reachWithin+askWithin, api.NotifyReach, r) {
		if peer.err != nil {
			_, answer.Unreached[cmp.Or(peer.Name, peer.Address)] = api.CodeOf(peer.err)
		}
	}
	sending.Wait()
	if err != nil {
		answer.Error = err.Error()
	} else {
		m.failing.Delete(secret)
	}
	return answer, nil
}

// tested returns the receiver of a request, and the name of its secret if it is configured.
func (m *Messenger) tested(ctx context.Context, req api.NotifyTestRequest) (r api.Receiver, secret string, _ error) {
	state, err := m.Env.Store.Linearizable(ctx)
	switch {
	case err != nil:
		return r, "", err
	case !propose.Supported(m.Env, &fsm.RecordIncident{}):
		return r, "", api.Errorf(api.UpgradeFirst, "a keeper is too old for receivers: upgrade all keepers first")
	case m.Env.Trust.External():
		return r, "", api.Errorf(api.BadRequest, "keepers with an own PKI have no key to seal a receiver's address with: use a hook")
	case req.Receiver != nil:
		if err := receiver.Check(*req.Receiver); err != nil {
			return r, "", api.Errorf(api.BadRequest, "%v", err)
		}
		return *req.Receiver, "", nil
	}
	targets := m.targets(state)
	i := slices.IndexFunc(targets, func(t target) bool { return t.Cluster == req.Cluster && t.Name == req.Name })
	if i < 0 {
		return r, "", api.Errorf(api.KeyMissing, "there is no such receiver: `zeroctl notify list` shows the names")
	}
	if err := suspension.Refuse(state, "sends nothing to its receivers"); err != nil {
		return r, "", err
	}
	to := targets[i]
	r, err = m.address(to, fsm.SecretNamed(state, to.Secret))
	if err != nil {
		return r, "", api.Errorf(api.Conflict, "receiver %s: %v; `zeroctl notify add --replace` stores its address again", to.Name, err)
	}
	return r, to.Secret, nil
}

func (m *Messenger) reachOnly(ctx context.Context, c *rpc.Request[api.Receiver]) (struct{}, error) {
	if m.Env.Trust.Authority() == nil {
		return struct{}{}, api.Errorf(api.Conflict, "it lacks the CA's key, so it cannot open the address")
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	if err := m.reach(ctx, c.Body); err != nil {
		return struct{}{}, api.Errorf(api.Conflict, "%v", err)
	}
	return struct{}{}, nil
}

// peerAnswer is what another keeper has answered.
type peerAnswer[A any] struct {
	api.Member
	answer A
	err    error
}

// askPeers asks all other keepers at once.
func askPeers[A any](ctx context.Context, m *Messenger, limit time.Duration, request string, body any) (peers []*peerAnswer[A]) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var calls sync.WaitGroup
	for _, member := range m.Env.Members() {
		if member.ID == m.Env.MemberID() {
			continue
		}
		peer := &peerAnswer[A]{Member: member}
		peers = append(peers, peer)
		calls.Go(func() {
			peer.err = rpc.Call(ctx, rpc.To(m.Env.CallAt, member.Address), request, nil, body, &peer.answer)
		})
	}
	calls.Wait()
	return peers
}
