package locks

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// site has one holder on its first server, and a proxy whose second page has the thread 7 there.
type site struct {
	feature.Agents
	holder api.LockHolder
}

func (s site) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	return api.AgentHeartbeatRequest{Locks: &api.Locks{Holders: []api.LockHolder{s.holder}}}, address == envtest.Servers[0]
}

func (site) OrderProxy(_ context.Context, _ *fsm.Proxy, _ string, _ wire.Meta, body, answer any) error {
	page := api.ProxySessionsAnswer{Next: 1, Sessions: []api.ClientSession{{ID: 1, Server: envtest.Servers[1], Thread: 8}}}
	if body.(api.ProxySessionsRequest).After == 1 {
		page = api.ProxySessionsAnswer{Sessions: []api.ClientSession{{ID: 99, User: "web", Client: "10.9.0.1:5", Server: envtest.Servers[0], Thread: 7}}}
	}
	*answer.(*api.ProxySessionsAnswer) = page
	return nil
}

func TestFindings(t *testing.T) {
	for name, test := range map[string]struct {
		change        func(*api.LockHolder)
		text, command string
	}{
		"through a proxy": {func(*api.LockHolder) {}, `3 sessions wait for a row lock on "a.\x60b\n", held by session 99 of "web" from 10.9.0.1:5 through proxy p1, ` +
			"idle for 12s in a transaction that is 1m0s old", "zeroctl proxy sessions kill 99 --proxy p1 --reason 'holds a lock'"},
		"direct":   {func(h *api.LockHolder) { h.Thread = 8 }, `connection 8 of "app" from localhost`, "KILL CONNECTION 8"},
		"long":     {func(h *api.LockHolder) { h.Thread, h.Waiting = 8, 10 }, "critical server", "KILL CONNECTION 8"},
		"a guess":  {func(h *api.LockHolder) { h.Guess = true }, "perhaps held", ""},
		"killed":   {func(h *api.LockHolder) { h.State = api.HolderEnding }, "ending for", ""},
		"brief":    {func(h *api.LockHolder) { h.BlocksMS = 9000 }, "", ""},
		"a commit": {func(h *api.LockHolder) { h.State = api.HolderInternal }, "", ""},
		"a backup": {func(h *api.LockHolder) { h.Lock = api.LockGlobal }, "", ""},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			s := site{holder: api.LockHolder{
				Thread: 7, User: "app", Client: "localhost", State: api.HolderIdle, ForMS: 12000, TransactionMS: 60000, BlocksMS: lastingMS,
				Lock: api.LockRow, Object: "a.`b\n", Waiting: 3,
			}}
			test.change(&s.holder)
			env, store := envtest.New(t)
			store.Must(&fsm.RegisterProxy{Cluster: "shop", ID: "p1", Address: "p1:6033", Incarnation: "1"})
			env.Agents = s
			h := New(env, s)
			go h.Lead(t.Context(), envtest.Term)
			wait.Sleep(t.Context(), 2*time.Second)
			var text, command string
			for _, f := range h.Findings() {
				text += string(f.Severity) + " " + f.Text
				for _, c := range f.Commands {
					command += c.Shell + c.SQL
				}
			}
			if !strings.Contains(text, test.text) || test.text == "" && text != "" || command != test.command {
				t.Errorf("%s: %s\n%s", name, text, command)
			}
		})
	}
}
