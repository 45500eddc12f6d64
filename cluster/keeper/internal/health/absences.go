package health

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rehearsal"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// announcesEdition is the first edition with announced work. It needs the feature level of fsm.SetAbsences.
const announcesEdition = 2

func announces(g *fsm.HostGroup) bool { return g != nil && g.Settings.Edition >= announcesEdition }

// absences is a leader's knowledge of who is away on purpose.
type absences struct {
	recording chan struct{} // held during a proposal, so that an older list never replaces a newer one

	mu      sync.Mutex
	term    uint64
	ledger  *incident.Ledger    // nil on a follower
	servers map[string][]string // of each host group, as last seen
}

func (a *absences) reset(term uint64, ledger *incident.Ledger) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.term, a.ledger, a.servers = term, ledger, nil
}

// keepAbsences records the absences for the next leader, until the term ends.
func (r *Reporter) keepAbsences(ctx context.Context, term uint64) {
	r.away.reset(term, incident.NewLedger(r.Env.Store.State().Absences()))
	defer r.away.reset(0, nil)
	for wait.Tick(ctx, r.Times.HeartbeatInterval) {
		if err := r.recordAbsences(ctx); err != nil && ctx.Err() == nil {
			r.Env.Log.Debug("announced work is not recorded yet", "error", err)
		}
	}
}

func (r *Reporter) recordAbsences(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.Times.CallTimeout)
	defer cancel()
	select {
	case r.away.recording <- struct{}{}:
		defer func() { <-r.away.recording }()
	case <-ctx.Done():
		return ctx.Err()
	}
	state := r.Env.Store.State()
	list, term := r.followAbsences(state)
	if slices.EqualFunc(list, state.Absences(), sameAbsence) {
		return nil
	}
	return propose.InTerm(ctx, r.Env, term, &fsm.SetAbsences{List: list})
}

// sameAbsence ignores Before, which changes only together with Since.
func sameAbsence(a, b fsm.Absence) bool {
	a.Before, b.Before = nil, nil
	return reflect.DeepEqual(a, b)
}

// stopNotice records that the calling daemon stops on purpose. It ignores a process that the keepers do not list under that name.
func (r *Reporter) stopNotice(ctx context.Context, c *rpc.Request[struct{}]) (rpc.None, error) {
	if err := r.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	work, subject := incident.KeeperStop, c.Caller.ID
	switch c.Caller.Role {
	case api.RoleAgent:
		work, subject = incident.AgentStop, c.Caller.Hello.Address
	case api.RoleProxy:
		work = incident.ProxyStop
	}
	d := r.daemonOf(r.Env.Store.State(), work, subject)
	if !d.expected || work != incident.KeeperStop && d.incarnation != c.Caller.Hello.Incarnation { // a keeper's Hello has none
		return rpc.None{}, nil
	}
	r.away.mu.Lock()
	if r.away.ledger != nil {
		r.away.ledger.Begin(work, subject, d.incarnation, r.Env.Now())
	}
	r.away.mu.Unlock()
	return rpc.None{}, r.recordAbsences(ctx)
}

// Crashed ends the announced stop of a server that has crashed, as at each start after a bad upgrade.
func (r *Reporter) Crashed(address string) {
	r.away.mu.Lock()
	defer r.away.mu.Unlock()
	if r.away.ledger != nil {
		r.away.ledger.Fail(incident.ServerStop, address, r.Env.Now())
	}
}

// daemon is a keeper, a proxy or an agent.
type daemon struct {
	expected    bool // it is listed, and serves a host group whose edition knows announced work
	incarnation string
	answers     bool
}

func (r *Reporter) daemonOf(state *fsm.State, work incident.Work, subject string) daemon {
	switch work {
	case incident.KeeperStop:
		// The finding of a keeper that has just answered lasts until the check has stored its result.
		answers := slices.ContainsFunc(r.Rehearsal.Keepers(), func(k rehearsal.Keeper) bool { return k.Name == subject && k.For > r.Times.HeartbeatInterval })
		for _, m := range state.Members() {
			if m.Name == subject {
				return daemon{slices.ContainsFunc(state.Groups(), announces), m.Incarnation, answers}
			}
		}
	case incident.ProxyStop:
		for _, g := range state.Groups() {
			if p := state.Proxy(g.Cluster, subject); p != nil && !p.IsLocal() && announces(g) {
				return daemon{true, p.Incarnation, p.Status == fsm.StatusUp && r.Connections.HasProxy(p)}
			}
		}
	default:
		g, _ := state.GroupOf(subject)
		d := daemon{expected: announces(g)}
		if a := state.Agent(subject); a != nil {
			d.incarnation, d.answers = a.Incarnation, a.Status == fsm.StatusUp && r.Presence.Agent(subject).Fresh()
		}
		return d
	}
	return daemon{}
}

// followAbsences brings the ledger up to date, and returns its absences and its term. A follower has only those of the log.
func (r *Reporter) followAbsences(state *fsm.State) ([]fsm.Absence, uint64) {
	r.away.mu.Lock()
	defer r.away.mu.Unlock()
	ledger := r.away.ledger
	if ledger == nil {
		return slices.Clone(state.Absences()), 0
	}
	servers := map[string][]string{}
	for _, g := range state.Groups() {
		if announces(g) {
			r.beginServerWork(state, g)
			servers[g.Name] = g.Datasources
		}
	}
	r.away.servers = servers
	ledger.Follow(r.Env.Now(), func(a fsm.Absence) incident.Progress { return r.progress(state, a) })
	return ledger.Absences(), r.away.term
}

// beginServerWork notes the servers that join, stop or are cloned on purpose. The caller holds the lock.
func (r *Reporter) beginServerWork(state *fsm.State, g *fsm.HostGroup) {
	ledger, known, now := r.away.ledger, r.away.servers[g.Name], r.Env.Now()
	for _, address := range g.Datasources {
		if known != nil && !slices.Contains(known, address) {
			ledger.Begin(incident.Join, address, "", now)
		}
		if beat := r.Presence.Agent(address); beat.Fresh() && stopsServer(beat) {
			ledger.Begin(incident.ServerStop, address, "", now)
		}
	}
	for _, t := range state.Tasks(g) {
		if t.Key.Kind == fsm.TaskClone && t.Ended == 0 && (!t.Auto || ledger.Has(incident.Join, t.Key.Address)) {
			ledger.Begin(incident.Clone, t.Key.Address, "", now)
		}
	}
}

// stopsServer reports whether an agent has announced its server's stop, or restarts it by order.
func stopsServer(beat fleet.AgentBeat) bool {
	return beat.Stopping != "" || lastRestart(beat) == api.TaskRunning
}

// lastRestart returns the state of the newest restart that an agent reports, or "".
func lastRestart(beat fleet.AgentBeat) string {
	for _, t := range slices.Backward(beat.Tasks.Reports) {
		if t.Kind == api.TaskRestart {
			return t.State
		}
	}
	return ""
}

func (r *Reporter) progress(state *fsm.State, a fsm.Absence) incident.Progress {
	work := incident.Work(a.Work)
	d, beat := r.daemonOf(state, work, a.Subject), r.Presence.Agent(a.Subject)
	g, _ := state.GroupOf(a.Subject)
	inMaintenance := g != nil && work != incident.AgentStop && state.Apart(g, a.Subject) == fsm.ApartHandsOff // it has notes already
	if !d.expected || inMaintenance {
		return incident.Unlisted
	}
	back, failed := d.incarnation != a.Incarnation, false
	switch work {
	case incident.ServerStop:
		back = beat.Answers() && !stopsServer(beat)
		failed = beat.Fresh() && beat.Stopping == "" && lastRestart(beat) == api.TaskFailed
	case incident.Join, incident.Clone:
		clone := lastClone(state, g, a)
		inRole := beat.Receiving || a.Subject == g.Primary()
		back = beat.Answers() && inRole && (clone == nil || clone.Ended != 0)
		ended := clone != nil && clone.Ended != 0
		failed = ended && (clone.Outcome.State != fsm.TaskDone || r.Env.Now().Sub(time.Unix(0, clone.Ended)) > time.Minute)
	default:
	}
	switch {
	case back && d.answers:
		return incident.Back
	case failed:
		return incident.Failed
	}
	return incident.Away
}

// lastClone returns the newest clone of a server that ran during its absence, or nil.
func lastClone(state *fsm.State, g *fsm.HostGroup, a fsm.Absence) (last *fsm.Task) {
	for _, t := range state.Tasks(g) {
		meanwhile := t.Key.Kind == fsm.TaskClone && t.Key.Address == a.Subject && (t.Ended == 0 || t.Ended >= a.Since)
		if meanwhile && (last == nil || t.Number > last.Number) {
			last = t
		}
	}
	return last
}
