package rehearsal

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package reads.
type Needs struct {
	Env   *feature.Env
	Peer  any         // the client for other keepers: see drill.KeeperTrials
	Hooks []hook.Spec // this keeper's own
	Dir   string      // its data directory; empty: it has none
	Lease time.Duration
	Every time.Duration // 0: drill.DefaultEvery

	OwnDisks func() *api.Disks // may be nil
	Rests    func() bool       // on the leader: all keepers' checks may rest; may be nil
}

// Runner runs this keeper's checks and, on the leader, collects those of the others.
type Runner struct {
	Needs
	own     *drill.Schedule
	others  atomic.Pointer[drill.Schedule] // of the current term; nil on a follower
	answers answers
}

// New returns a Runner that has tried nothing.
func New(needs Needs) *Runner {
	r := &Runner{Needs: needs}
	r.Every = cmp.Or(r.Every, drill.DefaultEvery)
	checks := drill.OwnUnit()
	if r.Dir != "" {
		checks = append(checks, drill.Check{Name: "its disk", Try: r.tryDisk})
	}
	for _, spec := range r.Hooks {
		checks = append(checks, r.hookCheck(spec))
	}
	r.own = drill.New(r.Every, func() []drill.Check {
		return slices.Concat(checks, drill.KeeperTrials(r.Peer, api.Voters(r.Env.Members()), r.Env.MemberID()))
	}, r.switching)
	return r
}

// Run rehearses until ctx ends, on a leader and on a follower.
func (r *Runner) Run(ctx context.Context) { r.own.Run(ctx) }

// Handlers implements feature.Feature.
func (r *Runner) Handlers() wire.Handlers {
	return wire.Handlers{api.KeeperRehearsal: rpc.Handle(r.answer, nil)}
}

// question is the leader's. An older leader lets no check rest.
type question struct {
	Rest bool `json:"rest,omitempty"`
}

const (
	// wakePatience bounds the wait for checks that have rested. The leader's next question would come only after askEvery.
	wakePatience = 300 * time.Millisecond
	wakeLook     = 10 * time.Millisecond
)

func (r *Runner) answer(ctx context.Context, c *rpc.Request[question]) (*api.Rehearsal, error) {
	r.own.Rest(c.Body.Rest)
	ctx, cancel := context.WithTimeout(ctx, wakePatience)
	defer cancel()
	report := r.report()
	for !c.Body.Rest && report.Rested && wait.Sleep(ctx, wakeLook) {
		report = r.report()
	}
	return report, nil
}

func (r *Runner) report() *api.Rehearsal {
	report := r.own.Report()
	report.LeaseMS = r.Lease.Milliseconds()
	for _, spec := range r.Hooks {
		report.Hooks = append(report.Hooks, spec.Name)
	}
	slices.Sort(report.Hooks)
	if r.OwnDisks != nil {
		report.Disks = r.OwnDisks()
	}
	return report
}

// switching reports whether a switch holds writes. The checks then pause, so that they do not delay the switch's log entries.
func (r *Runner) switching() bool {
	return slices.ContainsFunc(r.Env.Store.State().Groups(), func(g *fsm.HostGroup) bool { return g.OpenSwitch != "" && !g.Open() })
}

// tryDisk writes to the data volume. An idle keeper may write no log entry for days, and would not notice a broken disk.
func (r *Runner) tryDisk(context.Context) ([]api.Finding, error) {
	if err := durable.Probe(r.Dir); err != nil {
		return []api.Finding{finding.KeeperDisk.New("it could not store the steps of a failover: %v", err)}, nil
	}
	return nil, nil
}

// hookCheck checks one hook. It connects to a webhook only rarely, because the receiver may be a third party's service.
func (r *Runner) hookCheck(spec hook.Spec) drill.Check {
	return drill.Check{Name: "hook " + spec.Name, Seldom: spec.URL != "", Try: func(ctx context.Context) ([]api.Finding, error) {
		if spec.URL != "" && fsm.Suspended(r.Env.Store.State()) {
			return nil, nil
		}
		switch err := spec.Rehearse(ctx); {
		case err == nil:
			return nil, nil
		case spec.Veto && spec.SkipBroken:
			return []api.Finding{finding.VetoBroken.About(spec.Name, "hook %s would fail, so it would veto switchovers, and failovers would skip it: %v", spec.Name, err)}, nil
		case spec.Veto:
			return []api.Finding{finding.VetoBroken.About(spec.Name, "hook %s would fail, and so veto switches: %v", spec.Name, err)}, nil
		default:
			return []api.Finding{finding.HookBroken.About(spec.Name, "hook %s would fail: %v", spec.Name, err)}, nil
		}
	}}
}
