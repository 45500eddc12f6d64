package switching

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// stopSwitches limits the switchovers for one stop, because each may hold writes for drain_timeout.
	stopSwitches = 3
	// stopReaders is how long a replica's stop waits for read-only transactions. The agent waits 30 s in all.
	stopReaders = 20 * time.Second
	// stopPrimary is how long a replica's stop waits for that of the primary.
	stopPrimary = 15 * time.Second
	// stopLook is how long the primary's stop waits for the comparison of tables that may have unlogged writes.
	stopLook = 15 * time.Second
	// staleNames is how long DNS may give the old address of a keeper that has restarted.
	staleNames = 30 * time.Second
)

// StopVerdict returns the answer to the stop that a server's agent awaits or has announced, or nil if there is none yet.
func (sw *Switches) StopVerdict(address string) *api.StopVerdict {
	if id := sw.Presence.Agent(address).AwaitsTurn; id != "" {
		return sw.turnVerdict(address, id)
	}
	return sw.announcedVerdict(address)
}

func (sw *Switches) announcedVerdict(address string) *api.StopVerdict {
	stored, _ := sw.memory.stops.Load(address)
	verdict, _ := stored.(*api.StopVerdict)
	return verdict
}

// watchStops gives each announced stop a goroutine, so that one group's preflight delays no other group.
func (sw *Switches) watchStops(ctx context.Context, term uint64) {
	var all sync.WaitGroup
	defer all.Wait()
	defer sw.memory.turns.forget()
	for wait.Tick(ctx, max(sw.Times.HeartbeatInterval/4, time.Millisecond)) {
		for _, g := range sw.Env.Store.State().Groups() {
			for _, address := range g.Datasources {
				beat := sw.Presence.Agent(address)
				sw.observeTurn(g, address)
				if beat.Stopping == "" || !beat.Fresh() || sw.announcedVerdict(address) != nil {
					continue
				}
				stop := &cleanStop{Switches: sw, term: term, address: address, id: beat.Stopping, began: time.Now(), lags: lagTrends{}}
				stop.tell(false, "the keepers are examining the host group")
				all.Go(func() { stop.run(ctx) })
			}
		}
	}
}

// cleanStop moves the role of one server that is about to stop. Another leader starts afresh from the next heartbeat.
type cleanStop struct {
	*Switches
	term        uint64
	address, id string
	began       time.Time
	opened      []string // the switches for this stop
	lags        lagTrends
}

func (c *cleanStop) tell(ready bool, text string) {
	c.memory.stops.Store(c.address, &api.StopVerdict{ID: c.id, Ready: ready, Text: text})
}

// run lasts as long as the announcement. It starts nothing once the server may stop.
func (c *cleanStop) run(ctx context.Context) {
	defer c.memory.stops.Delete(c.address)
	for ready, text := false, ""; ctx.Err() == nil; wait.Sleep(ctx, c.Times.HeartbeatInterval/2) {
		beat := c.Presence.Agent(c.address)
		if beat.Stopping != c.id || !beat.Fresh() {
			return
		}
		if ready {
			continue
		}
		if ready, text = c.step(ctx, beat); ready {
			c.Env.Log.Info("a server may stop", "datasource", c.address, "why", text)
		}
		c.tell(ready, text)
	}
}

// step does what is due, and reports whether the server may stop.
func (c *cleanStop) step(ctx context.Context, beat fleet.AgentBeat) (ready bool, text string) {
	state := c.Env.Store.State()
	switch g, i := state.GroupOf(c.address); {
	case g == nil:
		return true, "it is in no host group"
	case beat.Dead:
		return true, "it has stopped already"
	case !g.Settings.AutoFailover:
		return true, "it keeps its role, because auto_failover is false"
	case stops.Settled(g, stops.HostStop) != nil:
		return false, "switch " + g.OpenSwitch + " is running"
	case i == g.Writable:
		return c.switchOver(ctx, state, g)
	case time.Since(c.began) < stopReaders && fleet.InUse(c.Presence.Proxy, state, g, c.address):
		return false, "the proxies' read-only transactions on it are ending"
	case g.Replica(c.address) == "": // the proxies learn with their next heartbeat that it serves no reads
		return time.Since(c.began) > c.Times.HeartbeatInterval, "it is a replica outside the semi-sync set, and " + g.Primary() + " is the primary"
	case !c.atTurn(state, g).Stays(g.Primary()) && len(c.others(state, g)) == 0:
		if c.primaryCommits(g) {
			return false, "it acknowledges the last commits of the primary, which stops too"
		}
		return c.heardAll(g), "it stays in the semi-sync set, because no other server keeps running"
	case !slices.ContainsFunc(c.others(state, g), func(address string) bool { return state.Apart(g, address) == "" }):
		return c.lastReplica(g, c.atTurn(state, g).Cost(c.address))
	}
	return false, "it leaves the semi-sync set once another replica acknowledges and has all its transactions"
}

// primaryCommits reports whether a stopping primary still takes writes. Without a replica its commits would wait, and on MySQL
// its stop would end with a kill.
func (c *cleanStop) primaryCommits(g *fsm.HostGroup) bool {
	primary := c.Presence.Agent(g.Primary())
	return primary.Stopping != "" && primary.Answers() && !primary.ReadOnly && time.Since(c.began) < stopPrimary
}

// lastReplica is step for the only replica that acknowledges.
func (c *cleanStop) lastReplica(g *fsm.HostGroup, cost stops.Cost) (ready bool, text string) {
	primary := c.Presence.Agent(g.Primary())
	if !g.MayWriteAlone() || !primary.SemiSync.Managed {
		return c.heardAll(g), "it is the last replica, and stays in the semi-sync set: " + cost.Text
	}
	alone := g.Degraded.Alone && !g.Degraded.Restoring && !primary.SemiSync.Source
	return alone || c.heardAll(g), "it is the last replica: " + cost.Text
}

// heardAll reports whether a server that was started just before this stop, or an agent that looks for a new leader,
// has had the time to report.
func (c *cleanStop) heardAll(g *fsm.HostGroup) bool {
	unheard := func(address string) bool { return !c.Presence.Agent(address).Heard }
	searching := c.Presence.Age() < staleNames && slices.ContainsFunc(append(g.ReplicaSet(), g.Primary()), unheard)
	return time.Since(c.began) > c.Times.Lease && !searching
}

// others lists the replicas that keep running, and that acknowledge or could be promoted now or soon.
func (c *cleanStop) others(state *fsm.State, g *fsm.HostGroup) []string {
	return c.atTurn(state, g).Remaining()
}

// switchOver opens a switch to the first candidate that passes a dry run. A dry run leaves no record and calls no
// hook, so it can be repeated until a lag or a long transaction has ended.
func (c *cleanStop) switchOver(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (ready bool, text string) {
	const kept = "it stays the primary: "
	if n := len(c.opened); n > 0 {
		last := state.Switch(c.opened[n-1])
		if last != nil && (n >= stopSwitches || last.Abort != "" || api.Code(last.Code) == api.HookVeto) {
			return true, fmt.Sprintf("%sswitch %s was rolled back: %s", kept, last.ID, last.Error)
		}
	}
	if !c.LookForUnlogged(ctx, g.Name) && time.Since(c.began) < stopLook {
		return false, "the tables that may have been written with sql_log_bin=0 are being compared"
	}
	state = c.Env.Store.State()
	var objections []string
	hopeless, lacking := 0, ""
	for _, next := range c.Survey.successors(state, g) {
		if !next.eligible() {
			if lacks := next.verdict.Reason(eligibility.LacksRows); lacks.Holds() {
				lacking = sentences(lacking, next.address+": "+lacks.Text)
			}
			continue
		}
		request := c.request(state, g, next.address)
		s, refusal := state.Preview(request, c.Env.Now().UnixNano())
		if refusal != nil {
			c.memory.refusals.note(state, c.Env.Now(), request, &api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg})
			return refusal.Code != fsm.CodeTooFrequent, kept + refusal.Msg
		}
		beat := c.Presence.Agent(next.address)
		if behind, lasts := c.lags.judge(beat, time.Duration(g.Settings.BinlogWait)); behind {
			objections = append(objections, fmt.Sprintf("%s lags by %d s", next.address, beat.LagMS/1000))
			hopeless += flag(lasts)
			continue
		}
		if out := c.newDriver(0, s.ID).preflight(ctx, s); out.to != fsm.StateVoting {
			objections = append(objections, next.address+": "+out.Error)
			continue
		}
		if why := c.unreachedNow(ctx, s, c.others(state, g)); why != "" {
			objections = append(objections, next.address+": "+why)
			continue
		}
		result, err := feature.Refused(c.Env.Store.ProposeInTerm(ctx, c.term, fsm.Header{}, request))
		if err != nil {
			return false, kept + display.Line(err)
		}
		id := string(result.Data)
		c.Env.Log.Info("the primary is about to stop: switching over", "switch", id, "from", c.address, "to", next.address)
		c.opened = append(c.opened, id)
		c.startDriver(id)
		return false, "switch " + id + " is running"
	}
	if len(objections) == 0 {
		return len(g.Datasources) == 1 || c.heardAll(g), kept + cmp.Or(lacking, "no replica that may be promoted keeps running")
	}
	return hopeless == len(objections), kept + strings.Join(objections, "; ")
}

// request sets CleanStop only where that matters, because the field raises the feature level. An ordinary reboot thus
// leaves the keepers' rollback to the previous release possible.
func (c *cleanStop) request(state *fsm.State, g *fsm.HostGroup, to string) *fsm.RequestSwitch {
	name := c.address
	if a := state.Agent(c.address); a != nil {
		name = a.ID
	}
	now := c.Env.Now().UnixNano()
	pending, _ := g.AckPending(now)
	return &fsm.RequestSwitch{
		Group: g.Name, From: g.Writable, To: slices.Index(g.Datasources, to), Kind: fsm.KindPlanned,
		Reason: "the primary is being stopped", RequestedBy: phrase.CleanStop(name),
		CleanStop: (pending != "" || g.CooldownLeft(now) > 0) && c.Survey.stopsCleanly(g),
	}
}

// stopsCleanly reports whether a switch of g may carry CleanStop.
func (v Survey) stopsCleanly(g *fsm.HostGroup) bool {
	return g != nil && !g.Removed && v.announcedStop(g) && propose.Supported(v.Env, &fsm.RequestSwitch{CleanStop: true})
}
