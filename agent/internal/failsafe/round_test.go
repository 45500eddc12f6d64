package failsafe

import (
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// TestWhoAsks (R18a, R18f).
func TestWhoAsks(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, own, primary, other)
		r.memory.Stamp = stamp(2, api.StepIdle)
		r.Learn("orders", r.memory.Stamp)
		_, err := r.mayAsk(r.memory)
		ok(t, err)
		for name, change := range map[string]func(*rolestate.Memory){
			"not the primary":            func(m *rolestate.Memory) { m.Role = rolestate.RoleNotPrimary },
			"off":                        func(m *rolestate.Memory) { m.Failsafe = false },
			"no replica set":             func(m *rolestate.Memory) { m.ReplicaSet = "" },
			"a switch stops it":          func(m *rolestate.Memory) { m.Stamp = stamp(3, api.StepStopping) },
			"fenced, and not said so":    func(m *rolestate.Memory) { m.Stamp = stamp(3, api.StepFencing) },
			"an older stamp than it saw": func(m *rolestate.Memory) { m.Stamp = stamp(1, api.StepIdle) },
		} {
			m := r.memory
			change(&m)
			if _, err := r.mayAsk(m); err == nil {
				t.Errorf("it asks: %s", name)
			}
		}
		r.Learn("orders", stamp(3, api.StepStopping)) // before it is on the disk
		if _, err := r.mayAsk(r.memory); err == nil {
			t.Error("it asks although it heard of a switch")
		}
	})
}

// TestTakenAwayInARound: what takes the role away while promises are on their way wins.
func TestTakenAwayInARound(t *testing.T) {
	for name, happens := range map[string]func(r *rig){
		"the role is lost":     func(r *rig) { r.memory.Role = rolestate.RoleNotPrimary },
		"the lease is revoked": func(r *rig) { r.lease.Revoke() },
		"a keeper answers":     func(r *rig) { r.Answered(clock.Now(), api.HeartbeatAnswer{}) },
		"a switch begins":      func(r *rig) { r.Learn("orders", stamp(2, api.StepStopping)) },
		"another set":          func(r *rig) { r.memory.ReplicaSet += "," + other },
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newRig(t, own, primary)
			r.Reach(answering(func(body []byte) (*wire.Response, error) {
				happens(r)
				return promiseOf(t, body, primary), nil
			}))
			if err := r.round(t.Context()); !errors.Is(err, errNotNow) || r.until != 0 || r.lease.Holds() == nil {
				t.Errorf("it holds: %v", err)
			}
		})
	}
}

// TestRound (R18b, R18d): the lease runs from the sending of the round, and needs the answers of all to this very round.
func TestRound(t *testing.T) {
	promises := func(b []byte) (*wire.Response, error) { return promiseOf(t, b, primary), nil }
	for _, test := range []struct {
		name  string
		set   []string
		peers func([]byte) (*wire.Response, error)
		holds bool
	}{
		{"all promise", []string{own, primary}, promises, true},
		{"alone in the group", []string{own}, nil, true},
		{"one of two", []string{own, primary, other}, promises, false},
		{"another round", []string{own, primary}, func([]byte) (*wire.Response, error) {
			return &wire.Response{Data: []byte(`{"address":"` + primary + `","round":7}`)}, nil
		}, false},
		{"no JSON", []string{own, primary}, func([]byte) (*wire.Response, error) { return &wire.Response{}, nil }, false},
		{"refused", []string{own, primary}, func([]byte) (*wire.Response, error) { return nil, api.Errorf(api.NoPromise, "no") }, false},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newRig(t, test.set...)
			asked := make(chan clock.Instant, len(test.set))
			r.Reach(answering(func(body []byte) (*wire.Response, error) {
				asked <- clock.Now()
				<-time.After(time.Millisecond) // a lease that begins with the answer now differs
				return test.peers(body)
			}))
			before := clock.Now()
			err := r.round(t.Context())
			if (err == nil) != test.holds || (r.lease.Holds() == nil) != test.holds {
				t.Fatalf("the round: %v; want a lease: %v", err, test.holds)
			}
			asked <- clock.Now() // the first instant of a round that asks nobody
			end, _ := r.lease.Term()
			if began := end.Add(-longest.Failsafe); test.holds && (began < before || began > <-asked || end != r.until) {
				t.Errorf("the lease began %v after the round", began.Sub(before))
			}
		})
	}
}
