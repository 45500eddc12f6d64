package health

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rehearsal"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Needs is what this package reads.
type Needs struct {
	Env         *feature.Env
	Times       fleet.Timing
	Dev         bool                // a single keeper is no problem
	Hooks       []hook.Spec         // this keeper's own
	Vetoes      []string            // the names of those that may veto a switch
	Twins       func() []fleet.Twin // the processes that the leader refuses for their name
	Timeline    *incident.Timeline
	Attention   *fleet.Attention // may be nil
	Presence    Presence
	Connections Connections
	Voters      Voters
	Replicas    Replicas
	Freezer     Freezer
	Survey      Survey
	Switches    Switches
	Notifier    Notifier
	Receivers   Receivers
	Rehearsal   Rehearsal
	Rewinds     Rewinds
	Policies    Policies
	Settings    func(*fsm.State, *fsm.HostGroup) []api.Finding
	Trust       Trust
	Rotations   func(*fsm.State) []api.Finding // about keys and CAs
	Locks       func() []api.Finding           // about queues behind locks
	Zabbix      func() []api.Finding           // about Zabbix proxies and servers
	Listeners   func(*fsm.State) []api.Finding // about the ports of transfers

	Verification func(*fsm.State, *fsm.HostGroup) *api.Verification
	Site         func(*fsm.State, *fsm.HostGroup) *api.Site // nil for a group without a source or a second site
	Unwatched    func(group string) string                  // why a former source cannot be watched for writes
	// SiteDifferences compares a standby with its main site.
	SiteDifferences func(*fsm.State, *fsm.HostGroup) sites.Differences
	// Watch returns what takes the findings of one term, look after look.
	Watch func() func(context.Context, []api.Finding)
}

// Presence has the last heartbeats: see [fleet.Presence].
type Presence interface {
	Age() time.Duration
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
}

// Connections says who is connected: see [fleet.Connections].
type Connections interface {
	HasAgent(address string) bool
	HasProxy(p *fsm.Proxy) bool
}

// Voters says which proxies count: see [fleet.Voters].
type Voters interface {
	Passing(state *fsm.State, p *fsm.Proxy) bool
	Active(state *fsm.State, cluster string) []*fsm.Proxy
	Missing(p *fsm.Proxy) bool
}

// Replicas says what endangers acknowledged writes: see [replicas.Record].
type Replicas interface {
	Stuck(state *fsm.State, g *fsm.HostGroup) string
	Stranger(state *fsm.State, g *fsm.HostGroup) fsm.Stranger
	Awaited(state *fsm.State, g *fsm.HostGroup, address string) string
	Unready(state *fsm.State, g *fsm.HostGroup, address string) (why string, skipped bool)
	Hold(g *fsm.HostGroup) (_ replicas.Hold, held bool)
}

// Freezer says what a frozen group waits for, and what each of its agents says.
type Freezer interface {
	Progress(state *fsm.State, g *fsm.HostGroup) (waits, says []string)
}

// Survey says what a switch would find: see [switching.Survey].
type Survey interface {
	NotBack(*fsm.State, *fsm.HostGroup) []string
	Diagnose(state *fsm.State, g *fsm.HostGroup) switching.Diagnosis
	Obstacles(state *fsm.State, g *fsm.HostGroup) []string
	Outage(state *fsm.State, g *fsm.HostGroup) (_ switching.Outage, down bool)
	OperatorObstacles(state *fsm.State, g *fsm.HostGroup, policy string) []string
	Differences(state *fsm.State, g *fsm.HostGroup, address string) []api.Difference
	Misfit(state *fsm.State, g *fsm.HostGroup, address string) string
	UnreachedBy(state *fsm.State, g *fsm.HostGroup, address string) map[string]string
	CutOff(state *fsm.State, g *fsm.HostGroup) bool
}

// Switches has what no switch record holds: see [switching.Switches].
type Switches interface {
	LastRefusal(group string) *api.Refused
	Progress(id string) string
}

// Rehearsal says what the keepers found when they tried their disks, hooks and routes.
type Rehearsal interface {
	Keepers() []rehearsal.Keeper
	Disks() map[string]api.Disks
	Findings() []api.Finding
	Rested() bool
}

// Rewinds shows a group's last rewind with its progress.
type Rewinds interface {
	View(state *fsm.State, g *fsm.HostGroup) api.Rewind
}

// Trust has the fleet's mode, and what would stop an enrolment or lock a daemon out.
type Trust interface {
	Summary(state *fsm.State) *api.TrustSummary
	Findings(state *fsm.State) []api.Finding
}

// Notifier says which hooks fail on the events of findings.
type Notifier interface {
	Failing() map[string]string
}

// Reporter answers an operator's questions. On a follower it lacks the heartbeats, and shows less.
type Reporter struct {
	Needs
	proxied proxiedUsers
	away    absences

	addresses addressTrouble
}

// New returns a Reporter.
func New(needs Needs) *Reporter {
	return &Reporter{Needs: needs, away: absences{recording: make(chan struct{}, 1)}}
}

// Handlers implements feature.Feature.
func (r *Reporter) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ClusterView: rpc.Handle(r.clusterView, nil),
		api.StopNotice:  rpc.Handle(r.stopNotice, nil),
		api.GroupList:   rpc.Handle(r.groupList, nil),
		api.ProxyList:   rpc.Handle(r.proxyList, nil),
		api.AgentList:   rpc.Handle(r.agentList, nil),
		api.SwitchList:  rpc.Handle(r.switchList, nil),
		api.SwitchShow:  rpc.Handle(r.switchShow, []string{"id"}),
	}
}

// lookEvery is how often the leader runs the checks while nobody asks, so that a finding has its start before anybody reads it.
const lookEvery = 2 * time.Second

// Lead implements feature.Feature. It dates the findings, and shows them to the event log.
func (r *Reporter) Lead(ctx context.Context, term uint64) {
	var recording sync.WaitGroup
	defer recording.Wait()
	recording.Go(func() { r.keepAbsences(ctx, term) })
	r.Timeline.Lead(r.Env.Now())
	defer r.Timeline.Lead(time.Time{})
	watch := r.Watch()
	var before []api.Finding
	for wait.Sleep(ctx, lookEvery) {
		now := r.Findings()
		if r.Attention != nil && needsChecks(before, now) {
			r.Attention.Pay()
		}
		before = slices.Clone(now)
		watch(ctx, now)
	}
}

func (r *Reporter) leading() bool { return r.Env.Leads() == nil }
