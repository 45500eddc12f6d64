package proxy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestStopServiceDecides(t *testing.T) {
	on, one := conf.StopService{Active: true, DownGroups: 1, Recover: true}, []string{"a"}
	well, ill, none := &api.OtherProxies{Up: 1, Well: 1}, &api.OtherProxies{Up: 1}, &api.OtherProxies{}
	for name, test := range map[string]struct {
		outage
		rule            conf.StopService
		leaves, returns bool
	}{
		"another proxy is well":    {outage{2, one, 1, false, well}, on, true, false},
		"not enabled":              {outage{2, one, 1, false, well}, conf.StopService{DownGroups: 1}, false, true},
		"too few groups":           {outage{2, one, 1, false, well}, conf.StopService{Active: true, DownGroups: 2}, false, false},
		"down for all":             {outage{2, one, 1, false, ill}, on, false, false},
		"the last proxy":           {outage{2, one, 1, false, none}, on, false, true},
		"the others are unknown":   {outage{2, one, 1, false, nil}, on, false, false},
		"cut off from everything":  {outage{1, one, 1, true, nil}, on, true, false},
		"no keeper, a group lives": {outage{2, one, 1, true, nil}, on, false, false},
		"recovered":                {outage{2, nil, 0, false, well}, on, false, true},
		"without offline_recover":  {outage{2, nil, 0, false, well}, conf.StopService{Active: true, DownGroups: 1}, false, false},
	} {
		if leaves, returns := test.outage.leaves(test.rule), test.outage.returns(test.rule); leaves != test.leaves || (returns != "") != test.returns {
			t.Errorf("%s: leaves %v, returns %q", name, leaves, returns)
		}
	}
}

// answering is a link whose keeper gives every request one answer.
type answering struct{ err error }

func (a answering) Call(context.Context, string, wire.Meta, []byte) (*wire.Response, error) {
	return &wire.Response{}, a.err
}

func TestStopServiceLeavesAndReturns(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		ok(t, r.push("2.0.0", docAB+"stop_service: {enabled: true, offline_on_lost_keeper: true}\n"))
		r.leaseMS.Store(30_000)
		r.line.heard.Store(&api.HeartbeatAnswer{Others: &api.OtherProxies{Up: 1, Well: 1}})
		pr := &prober{}
		r.probers["orders"] = pr
		round := func(unregistering error, want string, answers ...error) {
			t.Helper()
			for _, answer := range answers {
				pr.record(addrA, time.Now(), errors.New("connection refused"))
				pr.answeredWith(addrA, answer)
			}
			r.answered.Store(int64(time.Since(r.started)))
			r.decideService(t.Context(), answering{unregistering})
			if out := want == api.StatusUnreg; r.Status() != want || r.PortClosed() != out || out && r.Ready() == nil {
				t.Fatalf("%s, port closed: %v, ready: %v; want %s", r.Status(), r.PortClosed(), r.Ready(), want)
			}
		}
		no := api.Errorf(api.TooFewVotes, "no")
		round(nil, api.StatusUp, no, api.Errorf(api.SwitchInProgress, "wait"), no)
		pr.record(addrA, time.Now(), nil)
		round(nil, api.StatusUp, no, no)
		round(api.Errorf(api.LastProxy, "the last"), api.StatusUp, no)
		round(nil, api.StatusUnreg, nil, nil, nil, nil)
		r.is(addrA, false)

		moved := api.HeartbeatAnswer{Status: api.StatusUnreg, LeaseMS: 30_000, Grants: []api.Grant{grant(stamp(2, api.StepIdle), 2, 1, addrB, true)}}
		ok(t, r.obey(t.Context(), nil, r.stand().life, lease.Now(), moved))
		r.is(addrB, false)
		round(nil, api.StatusUnreg)
		pr.record(addrB, time.Now(), nil)
		round(nil, api.StatusReady)

		ok(t, r.give(api.Stamp{}, api.UnregisterProxy, api.UnregisterProxyRequest{Reason: "an operator"}))
		r.decideService(t.Context(), answering{})
		if r.Status() != api.StatusUnreg {
			t.Errorf("a proxy that an operator has unregistered is %s", r.Status())
		}
	})
}
