package tasks_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// agent plays an agent over a real connection. It obeys an order by reporting the task.
type agent struct {
	t      *testing.T
	client *transport.Client

	mu   sync.Mutex
	beat api.AgentHeartbeatRequest
}

func (a *agent) serve(_ context.Context, req *wire.Request) (*wire.Response, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var order api.CloneDatasourceRequest
	if err := json.Unmarshal(req.Body, &order); err != nil {
		return nil, err
	}
	switch req.Name {
	case api.CloneDatasource:
		if !order.Force || order.Donor.Listen != "agent-a:1" {
			return nil, api.Errorf(api.NotEmpty, "the server has tables")
		}
		a.beat.Tasks.Reports = []api.TaskReport{{ID: order.ID, Kind: api.TaskClone, State: api.TaskRunning}}
	case api.CancelClone:
		a.beat.Tasks.Reports = []api.TaskReport{{ID: order.ID, Kind: api.TaskClone, State: api.TaskCancelled}}
	case api.BackupDatasource:
		a.beat.Tasks.Reports = []api.TaskReport{{ID: order.ID, Kind: api.TaskBackup, State: api.TaskFailed, Error: "no bucket"}}
	}
	data, err := json.Marshal(api.Binlog{GTIDBinlogPos: a.beat.Position})
	return &wire.Response{Data: data}, err
}

func (a *agent) ask(name string, body, answer any) error {
	return rpc.Call(keepertest.Within(a.t), a.client.Query, name, nil, body, answer)
}

// say sends one heartbeat with changes.
func (a *agent) say(changes ...func(*api.AgentHeartbeatRequest)) {
	a.mu.Lock()
	for _, change := range changes {
		change(&a.beat)
	}
	beat := a.beat
	a.mu.Unlock()
	if err := a.ask(api.AgentHeartbeat, beat, nil); err != nil {
		a.t.Fatal(err)
	}
}

// rig has the primary a:1 and the server x:1, which does not replicate.
type rig struct {
	*keepertest.Group
	t    *testing.T
	a, x *agent
}

func newRig(t *testing.T, keepers int, auto bool) *rig {
	r := &rig{t: t, Group: keepertest.Start(t, keepers, func(c *keeper.Config) {
		c.Lease, c.HeartbeatInterval = 30*time.Second, 20*time.Millisecond
	})}
	document := fmt.Sprintf("basic: {config_name: c, user: u}\nswitch: {auto_clone: %t}\nhost_groups:\n  - {name: g, write: 'a:1,x:1'}\n", auto)
	r.Must(api.ConfigPush, api.ConfigPushRequest{Content: document}, nil)
	r.a, r.x = r.agent("a:1"), r.agent("x:1")
	return r
}

func (r *rig) connect(hello api.HelloRequest, handler wire.Handler) *transport.Client {
	client, err := transport.NewClient(transport.ClientConfig{Dial: simnet.DialContext, Endpoints: []string{r.Leader().Address}, Hello: hello, Handler: handler})
	if err != nil {
		r.t.Fatal(err)
	}
	var link sync.WaitGroup
	link.Go(func() { _ = client.Run(r.t.Context()) }) // ends with the test
	r.t.Cleanup(func() { link.Wait(); client.Close() })
	return client
}

func (r *rig) agent(address string) *agent {
	a := &agent{t: r.t, beat: api.AgentHeartbeatRequest{
		Address: address, Listen: "agent-" + address, MySQL: api.MySQLStatus{Status: 1}, Position: "0-1-9", Applied: "0-1-5",
		Tasks: api.AgentTasks{CanClone: true, CanDonate: true, CanBackup: true},
	}}
	a.client = r.connect(api.HelloRequest{Role: api.RoleAgent, ID: address, Address: address, Incarnation: "i"}, a.serve)
	a.say()
	keepertest.Eventually(r.t, "the agent's link", func() bool { return r.Ask(api.AgentLoad, api.AgentRef{Address: address}, nil) == nil })
	return a
}

func (r *rig) tasks() []api.Task {
	var list api.TaskListAnswer
	r.Must(api.TaskList, api.TaskListRequest{}, &list)
	return list.Tasks
}

// await sends heartbeats until the only task has a state.
func (r *rig) await(state string) api.Task {
	r.t.Helper()
	keepertest.Eventually(r.t, "one task that is "+state, func() bool {
		r.a.say()
		r.x.say()
		list := r.tasks()
		return len(list) == 1 && list[0].State == state
	})
	return r.tasks()[0]
}

// wantProblem wants a line of `zeroctl status`, and a gauge at 1.
func (r *rig) wantProblem(text, gauge string) {
	r.t.Helper()
	var view api.ClusterViewAnswer
	r.Must(api.ClusterView, struct{}{}, &view)
	if !strings.Contains(strings.Join(view.Problems, "\n"), text) {
		r.t.Errorf("no %q in %q", text, view.Problems)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(r.Leader().Keeper.Collector())
	families, err := registry.Gather()
	for _, f := range families {
		if f.GetName() == gauge && f.Metric[0].Gauge.GetValue() == 1 {
			return
		}
	}
	r.t.Errorf("%s is not 1 (%v)", gauge, err)
}

func errant(b *api.AgentHeartbeatRequest) { b.Tasks.Rebuild = "errant" }

var forced = api.CloneStartRequest{Address: "x:1", Force: true}

func TestOperatorsClone(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, false)
		r.x.say(errant)
		r.wantProblem("`zeroctl clone start x:1 --force`", "zero_keeper_group_rebuilds_needed")
		if level := r.State().FeatureLevel(); level >= 6 {
			t.Errorf("feature level %d before the first task", level)
		}
		keepertest.WantCode(t, "not forced", r.Ask(api.CloneStart, api.CloneStartRequest{Address: "x:1"}, nil), api.NotEmpty)
		keepertest.WantCode(t, "nothing to cancel", r.Ask(api.CloneCancel, forced, nil), api.TaskRefused)
		retried := wire.Meta{}.With(api.MetaSession, "s").With(api.MetaSeq, "1")
		for range 2 {
			keepertest.WantCode(t, "start", rpc.Call(keepertest.Within(t), r.Operator.Query, api.CloneStart, retried, forced, nil), api.OK)
		}
		keepertest.WantCode(t, "a second clone", r.Ask(api.CloneStart, forced, nil), api.TaskInProgress)
		r.x.say(func(b *api.AgentHeartbeatRequest) { b.Tasks.Reports[0].Rate = 7 })
		if task := r.await(api.TaskRunning); task.Rate != 7 || task.Donor != "a:1" || task.By != "dba" {
			t.Errorf("%+v", task)
		}
		r.Must(api.CloneCancel, forced, nil)
		r.await(api.TaskCancelled)
	})
}

func TestAutoCloneOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 3, true)
		r.x.say(errant)
		r.await(api.TaskRunning)
		keepertest.Eventually(t, "the order", func() (got bool) {
			r.x.say(func(b *api.AgentHeartbeatRequest) { got = len(b.Tasks.Reports) > 0 })
			return got
		})
		r.Must(api.LeaderTransfer, api.LeaderTransferRequest{}, nil)
		r.x.say(func(b *api.AgentHeartbeatRequest) { b.Tasks.Reports[0].State = api.TaskFailed })
		if task := r.await(api.TaskFailed); task.By != "auto_clone" {
			t.Errorf("%+v", task)
		}
		r.wantProblem("the next starts at", "zero_keeper_group_rebuilds_needed")
	})
}

// R27: the primary has crashed, and has lost a write that x received.
func TestLastHolderIsNeverReplaced(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, true)
		r.x.say(errant, func(b *api.AgentHeartbeatRequest) { b.HighWater = "0-1-10" })
		if task := r.await(api.TaskFailed); !strings.Contains(task.Error, "0-1-10") {
			t.Errorf("%+v", task)
		}
		keepertest.WantCode(t, "forced", r.Ask(api.CloneStart, forced, nil), api.MayLoseWrites)
		for _, permit := range []api.ClonePermitRequest{{}, {Swap: true}, {External: true}} {
			keepertest.WantCode(t, "the holder", r.x.ask(api.ClonePermit, permit, nil), api.MayLoseWrites)
			keepertest.WantCode(t, "the primary", r.a.ask(api.ClonePermit, permit, nil), api.TaskRefused)
		}
		r.a.mu.Lock()
		r.a.beat.Position = "0-1-10" // the primary's heartbeat is behind
		r.a.mu.Unlock()
		var permit api.ClonePermitAnswer
		if err := r.x.ask(api.ClonePermit, api.ClonePermitRequest{}, &permit); err != nil || permit.Donor.Listen != "agent-a:1" {
			t.Errorf("%+v, %v", permit, err)
		}
	})
}

func TestErrantWritesAreNotReceivedWrites(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, true)
		r.x.say(func(b *api.AgentHeartbeatRequest) { b.ServerID, b.HighWater = "2", "0-2-10" })
		r.Must(api.CloneStart, forced, nil)
	})
}

func TestBackups(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, false)
		r.Must(api.BackupCreate, api.BackupCreateRequest{HostGroup: "g"}, nil)
		r.await(api.TaskFailed)
		r.wantProblem("on a:1: no bucket", "zero_keeper_group_backup_failed")
		var answer api.BinlogNeedsAnswer
		if err := r.a.ask(api.BinlogNeeds, struct{}{}, &answer); err != nil || len(answer.Needs) != 1 || answer.Needs[0].Position != "0-1-5" {
			t.Errorf("%+v, %v", answer, err)
		}
	})
}

func TestProxiesNeverSeeAutoClone(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, true)
		proxy := r.connect(api.HelloRequest{Role: api.RoleProxy, ID: "p", Cluster: "c", Address: "p:1", Incarnation: "i"}, nil)
		for client, sees := range map[*transport.Client]bool{proxy: false, r.Operator: true} {
			answer, err := client.Query(keepertest.Within(t), api.ConfigFetch, nil, []byte(`{"clusterName":"c"}`))
			if err != nil || strings.Contains(string(answer.Data), "auto_clone") != sees {
				t.Errorf("%+v, %v", answer, err)
			}
		}
	})
}
