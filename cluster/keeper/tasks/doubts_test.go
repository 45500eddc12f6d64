package tasks

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// emptyStore has a state without rows.
type emptyStore struct{ feature.Store }

func (emptyStore) Linearizable(context.Context) (*fsm.State, error) { return fsm.New().State(), nil }

// recovering plays the agents of night, with a change that lasts until a moment.
type recovering struct {
	feature.Agents
	trouble change
	until   time.Time
}

func (r recovering) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	v := night(all())
	if time.Now().Before(r.until) {
		r.trouble(&v)
	}
	return v.servers[address].AgentHeartbeatRequest, v.servers[address].fresh
}

func TestRequestsOutwaitDoubts(t *testing.T) {
	for _, c := range []struct {
		name                   string
		trouble                change
		lasts, timeout, waited time.Duration
		refused                bool
	}{
		{"a new leader", on("abcx", silent), time.Second, time.Minute, time.Second, false},
		{"one failed probe", on("a", func(s *server) { s.MySQL.Status = 0 }), time.Second, time.Minute, time.Second, false},
		{"between two leases", on("a", func(s *server) { s.ReadOnly = true }), time.Second, time.Minute, time.Second, false},
		{"a doubt that does not matter", on("c", silent), time.Hour, time.Minute, 0, false},
		{"a dead primary", on("a", dead), time.Hour, time.Minute, 0, true},
		{"a lasting doubt", on("a", silent), time.Hour, time.Minute, doubtWait + doubtLook, true},
		{"a caller in a hurry", on("a", silent), time.Hour, 2 * time.Second, time.Second + doubtLook, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			f := New(&feature.Env{
				Store: emptyStore{}, Agents: recovering{trouble: c.trouble, until: began.Add(c.lasts)}, Now: time.Now, Leads: func() error { return nil },
			})
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			g := night(all()).group
			guard := func(_ *fsm.State, v view) error { return v.mayReplace("x") }
			state, err := f.decidable(ctx, func(*fsm.State) *fsm.HostGroup { return g }, guard)
			if err != nil {
				t.Fatal(err)
			}
			err = guard(state, viewOf(f.env, state, g))
			if waited := time.Since(began); waited != c.waited || errors.Is(err, &api.Error{Code: api.NotWritable}) != c.refused || !c.refused && err != nil {
				t.Errorf("%s: %v after %v, want refused=%t after %v", c.name, err, waited, c.refused, c.waited)
			}
		})
	}
}
