package switching

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Hosts that stop their servers at the same time take turns. An agent asks for its turn before it announces the stop, so a
// server that waits still acknowledges, serves reads and can be promoted. The agent bounds its own wait.

// turnLasts ends the turn of a server that does not come back.
const turnLasts = time.Minute

// turn is a server's newest stop. It lasts until the server does its part again.
type turn struct {
	id    string    // of the announcement, or of the keepers' restart
	until time.Time // zero: the server is back
}

// turns has one term's turns, by server. A server has no entry until this leader has seen it stop, or do its part.
type turns struct {
	mu sync.Mutex
	of map[string]turn
}

func (t *turns) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of = nil
}

func (t *turns) get(address string) (_ turn, known bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	found, known := t.of[address]
	return found, known
}

// set begins the turn of a stop, once. Without an id it ends the server's turn.
func (t *turns) set(address, id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of == nil {
		t.of = map[string]turn{}
	}
	switch {
	case id == "":
		t.of[address] = turn{}
	case id != t.of[address].id:
		t.of[address] = turn{id, time.Now().Add(turnLasts)}
	}
}

// observe follows a server through its stop. One that has asked for no turn takes one all the same.
func (t *turns) observe(g *fsm.HostGroup, address string, beat fleet.AgentBeat) {
	acknowledges := g.Replica(address) == fsm.ReplicaMember && beat.Receiving && (beat.SemiSync.Replica || !beat.SemiSync.Managed)
	serves := acknowledges && !g.Degraded.Alone || address == g.Primary() && beat.Open(g)
	held, _ := t.get(address)
	granted := held.id != "" && held.id == beat.AwaitsTurn
	switch id := cmp.Or(beat.Stopping, runningRestart(beat)); {
	case granted:
	case id != "":
		t.set(address, id)
	case serves && beat.Answers():
		t.set(address, "")
	}
}

func runningRestart(beat fleet.AgentBeat) string {
	for _, r := range beat.Tasks.Reports {
		if r.Kind == api.TaskRestart && r.State == api.TaskRunning {
			return r.ID
		}
	}
	return ""
}

// observeTurn reads the heartbeat between two decisions, because an older one would end a turn that was just given.
func (sw *Switches) observeTurn(g *fsm.HostGroup, address string) {
	stops.Decide(sw.Env.Agents, func() { sw.memory.turns.observe(g, address, sw.Presence.Agent(address)) })
}

func (sw *Switches) atTurn(state *fsm.State, g *fsm.HostGroup) stops.Group {
	return stops.Describe(sw.Env.Agents, state, g).AtTurn()
}

// turnVerdict answers in the same heartbeat, so that an agent can tell an older keeper from a wait.
func (sw *Switches) turnVerdict(address, id string) *api.StopVerdict {
	verdict := &api.StopVerdict{ID: id, Ready: true, Text: "it is its turn"}
	stops.Decide(sw.Env.Agents, func() {
		state := sw.Env.Store.State()
		g, _ := state.GroupOf(address)
		if held, _ := sw.memory.turns.get(address); g == nil || held.id == id {
			return
		}
		if first := sw.goesFirst(sw.atTurn(state, g), address); first != "" {
			verdict.Ready = false
			verdict.Text = "it waits for its turn, until " + first + " is back from its stop"
			return
		}
		sw.memory.turns.set(address, id)
	})
	return verdict
}

// goesFirst names a server whose return a stop should await, or returns "".
func (sw *Switches) goesFirst(g stops.Group, address string) string {
	if !g.Settings.AutoFailover || g.Servers[address].Apart != "" {
		return ""
	}
	primary := address == g.Primary()
	away := slices.DeleteFunc(slices.Clone(g.Datasources), func(other string) bool {
		beat := sw.Presence.Agent(other)
		yields := primary && beat.Fresh() && beat.AwaitsTurn != "" // the primary goes last, so that one switchover is enough
		counts := other != address && g.Servers[other].Apart == ""
		return !counts || !yields && !sw.hasTurn(g, other)
	})
	left := slices.DeleteFunc(g.Remaining(), func(other string) bool { return other == address || slices.Contains(away, other) })
	if len(away) == 0 || len(left) >= 2 { // one can take over, and one acknowledges
		return ""
	}
	return away[0]
}

func (sw *Switches) hasTurn(g stops.Group, address string) bool {
	switch held, known := sw.memory.turns.get(address); {
	case held.id != "":
		return time.Now().Before(held.until)
	case !known && sw.Presence.Agent(address).AwaitsTurn == "": // the former leader may have given it a turn
		return sw.Presence.Age() < staleNames
	}
	return slices.ContainsFunc(g.InTheWay(stops.HostStop, ""), func(j stops.Job) bool { return j.Address == address })
}
