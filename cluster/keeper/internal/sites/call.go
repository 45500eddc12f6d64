package sites

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	holdTime    = time.Second     // for which a site holds a call while it has no news
	callTime    = 4 * time.Second // of a call that the leader answers from its state
	serviceTime = 15 * time.Second
)

// Names of this package's own calls. The call for the report has none.
const (
	callOffer = "offer" // for an offer
	callJoin  = "join"  // spends the invitation
	callCheck = "check" // whether a demotion could begin, and for the site's clients

	callClients = "clients"
)

// offer is what a site needs to follow this one.
type offer struct {
	Password string  `json:"password"` // of site.User
	Clients  clients `json:"clients"`
}

// question is the sealed body of a call.
type question struct {
	Name   string `json:"name,omitempty"`
	Report report `json:"report"`
	Known  *news  `json:"known,omitempty"` // the answer waits for other news
	Key    string `json:"key,omitempty"`   // of callJoin
}

// reply is the sealed body of an answer.
type reply struct {
	Report report          `json:"report"`
	Data   json.RawMessage `json:"data,omitempty"`
	Code   api.Code        `json:"code,omitempty"`
	Error  string          `json:"error,omitempty"`

	address string
}

// result returns the other site's error, or decodes its data.
func (r reply) result(into any) error {
	switch {
	case r.Code == api.NotLeader || r.Code == api.NoLeader: // which a caller would take for this fleet's
		return api.Errorf(api.NotReady, "the other site's keepers are changing their leader: try again")
	case r.Code != api.OK:
		return api.Errorf(r.Code, "the other site says: %s", r.Error)
	case into == nil:
		return nil
	}
	return json.Unmarshal(r.Data, into)
}

// route says how calls reach the other site.
type route struct {
	group, key string
	side       uint8
	keepers    []string
}

// Call asks a Service of the other site's leader. If that site does not answer, the code is NetConnect or NotReady.
func (s *Sites) Call(ctx context.Context, group, name string, answer any) error {
	state := s.Env.Store.State()
	g := state.Group(group)
	if g == nil || !g.Site.Paired() {
		return refused("host group %s has no second site", group)
	}
	r, err := s.ask(ctx, state, g, question{Name: name})
	if err != nil {
		return err
	}
	return r.result(answer)
}

// ask calls the recorded peer: the keeper that answered last, and if that fails all of them.
func (s *Sites) ask(ctx context.Context, state *fsm.State, g *fsm.HostGroup, q question) (reply, error) {
	key, err := s.Secrets.Read(state, sitekey.KeySecret(g.Name))
	if err != nil {
		return reply{}, err
	}
	q.Report = s.report(state, g)
	all := route{g.Name, key.Value, g.Site.Peer.Side, listed(g.Site.Peer.Addresses.Keepers)}
	if last := s.recall(g.Name).address; slices.Contains(all.keepers, last) {
		one := all
		one.keepers = []string{last}
		if r, err := s.send(ctx, one, q); err == nil {
			return r, nil
		}
	}
	q.Known = nil
	r, err := s.send(ctx, all, q)
	s.remember(g.Name, func(m *memory) { m.address = r.address })
	return r, err
}

// send calls all keepers of a route at once, and returns the first sealed answer.
func (s *Sites) send(ctx context.Context, to route, q question) (reply, error) {
	limit := serviceTime
	if q.Name == "" || q.Name == callOffer || q.Name == callClients {
		limit = callTime
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	type outcome struct {
		reply reply
		err   error
	}
	outcomes := make(chan outcome, len(to.keepers))
	for _, address := range to.keepers {
		calls.Go(func() {
			r, err := s.sendTo(ctx, to, address, q)
			outcomes <- outcome{r, err}
		})
	}
	var failure error = api.Errorf(api.NetConnect, "no keeper of the other site is known")
	for range to.keepers {
		o := <-outcomes
		if o.err == nil {
			return o.reply, nil
		}
		if has(failure, api.NetConnect) { // any answer says more
			failure = o.err
		}
	}
	return reply{}, failure
}

func (s *Sites) sendTo(ctx context.Context, to route, address string, q question) (reply, error) {
	if s.CallAt == nil {
		return reply{}, refused("this keeper is built without a link to other fleets")
	}
	if err := suspension.Refuse(s.Env.Store.State(), "calls no other site"); err != nil {
		return reply{}, err
	}
	call, err := sitekey.Seal(to.key, to.group, to.side, q)
	if err != nil {
		return reply{}, err
	}
	var answer sitekey.Answer
	r := reply{address: address}
	err = rpc.Call(ctx, rpc.To(s.CallAt, address), api.SiteCall, nil, call, &answer)
	if err == nil {
		err = call.OpenAnswer(to.key, answer, &r)
	}
	switch code, text := api.CodeOf(err); code {
	case api.OK:
		return r, nil
	case api.NoLeader:
		return reply{}, api.Errorf(api.NotReady, "the other site's keeper %s has no leader", address)
	case api.BadJoinToken:
		return reply{}, refused("the keeper at %s knows no such pair or invitation for host group %s: check the address and the group's name; "+
			"after `zeroctl site forget`, or if the token is used or expired, run `zeroctl site invite` at the main site", address, to.group)
	case api.Unauthenticated, api.UnknownRequest, api.Forbidden:
		return reply{}, refused("the keeper at %s is too old for a second site: upgrade it", address)
	default:
		return reply{}, api.Errorf(api.NetConnect, "the other site's keeper %s does not answer: %.300s", address, text)
	}
}
