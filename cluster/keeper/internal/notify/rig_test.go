package notify

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// rig is a fleet whose findings the test sets. Each receiver is named after its kind.
type rig struct {
	feature.Agents
	t     *testing.T
	env   *feature.Env
	store *envtest.Store

	mu       sync.Mutex
	findings []api.Finding
	fault    func(*incident.Reports) // changes the reports of a sound group; optional
	silent   bool                    // the agents
	tasks    []api.TaskReport        // of every agent
	hung     string                  // a kind of receiver
	got      map[string][]receiver.Message
}

func newRig(t *testing.T, kinds ...string) *rig {
	r := &rig{t: t, got: map[string][]receiver.Message{}}
	r.env, r.store = envtest.New(t)
	r.env.Agents = r
	r.store.Must(&fsm.RaiseFeatureLevel{Level: 20})
	r.store.Must(&fsm.BeginTrust{Fleet: "f", Mode: fsm.TrustClosed, Authorities: [][]byte{[]byte("ca")}})
	for i, address := range envtest.Servers {
		r.store.Must(&fsm.RegisterAgent{Address: address, ID: fmt.Sprint("db", i+1), Incarnation: "i"})
	}
	r.configure(kinds...)
	return r
}

func (r *rig) configure(kinds ...string) {
	ca := fmt.Sprintf("%x", sha256.Sum256([]byte("ca")))
	text := "basic: {config_name: shop, user: u, password: p}\nhost_groups: [{name: orders, write: '10.0.0.1:3306'}]\nnotify:\n"
	for _, kind := range kinds {
		text += fmt.Sprintf("- {name: %s, kind: %[1]s, address: '${secret:notify.%[1]s}'}\n", kind)
		r.store.Must(&fsm.PutSecret{Secret: fsm.Secret{Name: "notify." + kind, Authority: ca, Sealed: fmt.Appendf(nil, `{"kind":%q}`, kind)}})
	}
	live := r.store.State().LiveConfig("shop")
	r.store.Must(&fsm.PublishConfig{
		Cluster: "shop", ConfigID: fmt.Sprint("1.0.", live.Number), Previous: live.ConfigID, Content: []byte(text), Digest: fmt.Sprint(live.Number),
		Groups: []fsm.GroupSpec{{Name: "orders", Datasources: envtest.Servers}},
	})
}

func (r *rig) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (r *rig) Findings() (list []api.Finding) {
	r.locked(func() { list = r.findings })
	return list
}

func (r *rig) ShowSwitch(*fsm.State, *fsm.Switch) api.Switch { return api.Switch{OutageMS: 500} }

func (r *rig) Reports(_ *fsm.State, g *fsm.HostGroup, findings []api.Finding) incident.Reports {
	reports := incident.Reports{Group: g, Primary: &api.AgentHeartbeatRequest{MySQL: api.MySQLStatus{Status: 1}, Position: "0-1-1"}}
	reports.Primary.Dead = slices.ContainsFunc(findings, func(f api.Finding) bool { return f.Kind == string(finding.PrimaryDown) })
	beat := &api.ProxyHeartbeatRequest{Probes: map[string]api.Probe{g.Name: {Address: g.Datasources[g.Writable]}}}
	reports.Proxies = []incident.ProxyReport{{Up: true, Beat: beat}, {Up: true, Beat: beat}, {}}
	r.locked(func() {
		if r.fault != nil {
			r.fault(&reports)
		}
	})
	return reports
}

func (r *rig) Beat(string) (beat api.AgentHeartbeatRequest, fresh bool) {
	beat.MySQL.Status = 1
	r.locked(func() { fresh, beat.Tasks.Reports = !r.silent, r.tasks })
	return beat, fresh
}

func (r *rig) messenger(env *feature.Env) *Messenger {
	m := New(Needs{Env: env, Health: r, Unseal: func(s *fsm.Secret) (string, error) { return string(s.Sealed), nil }})
	m.reach = func(ctx context.Context, to api.Receiver) error {
		var hung bool
		r.locked(func() { hung = r.hung == to.Kind })
		if !hung {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, receiver.Timeout)
		defer cancel()
		<-ctx.Done()
		return ctx.Err()
	}
	m.send = func(ctx context.Context, to api.Receiver, message receiver.Message) error {
		if err := m.reach(ctx, to); err != nil {
			return err
		}
		r.locked(func() { r.got[to.Kind] = append(r.got[to.Kind], message) })
		return nil
	}
	return m
}

func (r *rig) run(work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { work(ctx) })
	stop = func() { cancel(); running.Wait() }
	r.t.Cleanup(stop)
	return stop
}

// lead starts a new leader.
func (r *rig) lead() (_ *Messenger, stop func()) {
	m := r.messenger(r.env)
	return m, r.run(func(ctx context.Context) { m.Lead(ctx, envtest.Term) })
}

// show lets simulated time pass with these findings.
func (r *rig) show(d time.Duration, findings ...api.Finding) {
	r.locked(func() { r.findings = findings })
	time.Sleep(d)
}

// want compares the events that a receiver has got so far, and looks for texts in the last message.
func (r *rig) want(kind, events string, texts ...string) []receiver.Message {
	r.t.Helper()
	var got []receiver.Message
	r.locked(func() { got = slices.Clone(r.got[kind]) })
	var names []string
	for _, m := range got {
		names = append(names, m.Event)
	}
	if strings.Join(names, " ") != events {
		r.t.Fatalf("%s got %q, want %q: %+v", kind, names, events, got)
	}
	for _, text := range texts {
		if last := fmt.Sprint(got[len(got)-1]); !strings.Contains(last, text) {
			r.t.Errorf("no %q in %s", text, last)
		}
	}
	return got
}

// on is a finding about a server, in that server's incident.
func on(server int, kind finding.Kind) api.Finding {
	address := envtest.Servers[server]
	f := kind.About(address, "server %s has %s", address, kind)
	f.Group, f.Incident, f.StopsWrites = "orders", fmt.Sprint("host/db", server+1), kind == finding.PrimaryDown
	return f
}

// apart is a finding about a server, in an incident of its own.
func apart(server int, kind finding.Kind) api.Finding {
	f := on(server, kind)
	f.Incident = f.Kind + "/orders/" + f.Subject
	return f
}

// failOver records a completed failover to the next server.
func (r *rig) failOver() { r.failOverLosing("") }

func (r *rig) failOverLosing(lost string) {
	r.runFailover(fsm.AdvanceSwitch{MayBeLost: lost}, fsm.StatePromoting, fsm.StateSwitching, fsm.StateRecovering, fsm.StateRepointing, fsm.StateDone)
}

// runFailover takes a failover through its catch-up and the further steps.
func (r *rig) runFailover(step fsm.AdvanceSwitch, further ...string) {
	group := func() *fsm.HostGroup { return r.store.State().Group("orders") }
	from := group().Writable
	next := (from + 1) % len(envtest.Servers)
	for _, to := range []string{fsm.ReplicaJoining, fsm.ReplicaMember} {
		if g, address := group(), envtest.Servers[next]; g.Replica(address) != fsm.ReplicaMember && g.OpenSwitch == "" {
			r.store.Must(&fsm.SetReplica{Group: g.Name, Address: address, From: g.Replica(address), To: to, Version: g.RecordVersion})
		}
	}
	r.store.Must(&fsm.RequestSwitch{Group: "orders", Kind: fsm.KindFailover, From: from, To: next, ByOperator: true, Policy: fsm.PolicyAvailable})
	for _, to := range append([]string{fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp}, further...) {
		s := r.store.State().Switch(group().OpenSwitch)
		step.ID, step.Generation, step.From, step.To = s.ID, s.Generation, s.State, to
		r.store.Must(&step)
	}
}

func (r *rig) crash(server int) {
	cause := fsm.Cause{Kind: fsm.EventCrash, From: envtest.Servers[server], Request: "ServerCrashed", Detail: "signal KILL"}
	r.store.Must(&fsm.RecordEvents{Events: []fsm.Event{{Cause: cause, Outcome: "crashed"}}})
}
