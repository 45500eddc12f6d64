package replicas

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// restartAsking bounds each question about a restart, because the primary's heartbeat waits for the answers.
const restartAsking = 400 * time.Millisecond

// restarts holds what this leader knows about each primary's server process (R29).
type restarts struct {
	mu sync.Mutex
	of map[string]primaryProcess // by host group
}

// primaryProcess is the state of one group's primary in one reign.
type primaryProcess struct {
	reign
	admitted  int64     // start time of the last process that was reported as admitted
	owed      gtid.Set  // what replicas had received while that process ran or lay dead
	confirmed gtid.Set  // what clients had seen confirmed by then
	ended     time.Time // when that process was first reported dead or replaced; zero: it runs

	checking bool  // the last heartbeat showed a process without an admission
	started  int64 // that process; 0: its agent is too old to say
	since    time.Time
	gap      uint64 // the group's LastGap at that time
	verdict  restartVerdict
	short    gtid.Set // the shortfall, while a keeper is too old to store it
}

func (r *restarts) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of = map[string]primaryProcess{}
}

func (r *restarts) get(g *fsm.HostGroup) primaryProcess {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.of[g.Name]; p.reign == reignOf(g) {
		return p
	}
	return primaryProcess{reign: reignOf(g)}
}

func (r *restarts) put(p primaryProcess) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of[p.group] = p
}

// checkRestart judges the server process in a primary's heartbeat.
func (r *Record) checkRestart(ctx context.Context, g *fsm.HostGroup, beat api.AgentHeartbeatRequest) {
	p := r.restarts.get(g)
	was, runs := p.verdict, beat.MySQL.Status == 1
	if runs && beat.Restart == nil {
		p.ended = time.Time{}
	} else if p.ended.IsZero() && (beat.Dead || beat.Restart != nil) {
		p.ended = time.Now()
	}
	switch {
	case beat.Restart != nil:
		if !p.checking || p.started != beat.Started {
			p.since, p.gap = time.Now(), g.LastGap
		}
		p.checking, p.started = true, beat.Started
		p.verdict = r.judgeRestart(ctx, g, beat, p)
		r.recordShortfall(ctx, g, &p)
		if risk := p.verdict.risk; risk != "" {
			if err := r.recordLoss(ctx, g, beat.Address+" has opened after a restart, although "+risk, false); err != nil && ctx.Err() == nil {
				r.Env.Log.Warn("what the restarted primary may lack cannot be recorded", "group", g.Name, "error", err)
			}
			if err := r.endLossless(ctx, g.Name, p.gap, beat.Address+" has opened after a restart, although "+risk); err != nil {
				p.verdict = restartVerdict{doubt: "what it may lack cannot be recorded: " + display.Line(err)}
			}
		}
	case runs && beat.Started == 0:
		p.verdict = r.judgeOldAgent(g, beat)
		p.checking, p.started = p.verdict.lacks != "", 0
	case runs || beat.Dead && !p.checking:
		p.checking, p.verdict, p.owed = false, restartVerdict{}, r.receivedFromPrimary(g, beat, r.Marks(g))
		p.admitted, p.confirmed = cmp.Or(beat.Started, p.admitted), r.confirmed(g).position
	}
	if p.verdict.lacks != "" && was.lacks == "" {
		r.Env.Log.Error("the restarted primary lacks acknowledged writes: it stays read-only",
			"group", g.Name, "datasource", beat.Address, "lacks", p.verdict.lacks)
	}
	if p.verdict.risk != "" && was.risk == "" {
		r.Env.Log.Warn("the restarted primary opens, and may lack acknowledged writes", "group", g.Name, "datasource", beat.Address, "why", p.verdict.risk)
	}
	r.restarts.put(p)
}

// judgeRestart asks the group's servers for their positions, and judges the primary.
func (r *Record) judgeRestart(ctx context.Context, g *fsm.HostGroup, beat api.AgentHeartbeatRequest, p primaryProcess) restartVerdict {
	texts := []string{beat.Restart.AtStart, beat.Restart.Before, beat.Position, beat.Applied, g.Shortfall.Position}
	for _, m := range g.Received {
		texts = append(texts, m.Position)
	}
	switch err := position.Check(texts...); {
	case g.Shortfall.Waived == beat.Started && position.Check(g.Shortfall.Position) == nil:
		return restartVerdict{admitted: true, skip: true, position: position.Read(g.Shortfall.Position)}
	case err != nil:
		return restartVerdict{doubt: err.Error()}
	case beat.Restart.Unread:
		return restartVerdict{doubt: "its agent is reading its position"}
	}
	f := restartFacts{atStart: position.Read(beat.Restart.AtStart), now: position.OfPrimary(beat.Position, beat.Applied), owed: position.Read(r.Shortfall(g)), patient: time.Since(p.since) < r.Times.Lease}
	if f.rewound = beat.Restart.Rewound; f.rewound && len(g.Datasources) > 1 {
		f.owed = f.owed.Union(f.now) // replicas that are silent have it too
	}
	if closed := position.Read(g.Shutdown.Position); closed.Err() == nil && len(g.Datasources) > 1 { // R32
		f.owed = f.owed.Union(closed)
	}
	if p.admitted != beat.Started {
		f.owed = f.owed.Union(p.owed)
	}
	// R34: under policy available the wait ends, because only an open primary lets the group degrade.
	copies := func(address string) bool { return !r.Presence.Agent(address).Empty } // only an open primary fills an empty replica
	f.uncopied = g.IsMySQL() && slices.ContainsFunc(g.ReplicaSet(), copies) && !g.Degraded.On() && (f.patient || g.Settings.Policy != fsm.PolicyAvailable)
	f.wroteAlone, f.synced = g.Degraded.Alone, beat.Restart.SyncBinlog
	r.askReplicas(ctx, g, beat, &f)
	due, unchecked := r.proxiesSince(g, max(time.Since(p.ended), time.Duration(beat.UptimeS-1)*time.Second))
	f.unchecked, f.confirmed = unchecked, r.confirmed(g).position
	alone := owesClients(g) && !f.received.Union(f.atStart).Covers(f.confirmed)
	if owesClients(g) { // R39
		f.due, f.received = due, f.received.Union(f.confirmed)
		if p.admitted != beat.Started {
			f.owed = f.owed.Union(p.confirmed)
		}
	}
	if !f.now.Covers(f.received.Union(f.confirmed)) { // a privileged writer makes the replicas seem ahead of the heartbeat
		var log api.Binlog
		ctx, cancel := context.WithTimeout(ctx, min(r.Times.HeartbeatInterval, restartAsking))
		defer cancel()
		err := r.Connections.OrderAgent(ctx, beat.Address, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log)
		if err = cmp.Or(err, position.Check(log.GTIDBinlogPos, log.GTIDSlavePos)); err != nil {
			return restartVerdict{doubt: "its position cannot be read: " + display.Line(err)}
		}
		f.now = position.OfPrimary(log.GTIDBinlogPos, log.GTIDSlavePos)
	}
	if last := r.highestPositions.last(beat.Address); last.reign == reignOf(g) {
		f.unbroken = time.Duration(beat.UptimeS)*time.Second >= time.Since(last.at)+uptimeSlack && f.now.Covers(last.position)
		if beat.Restart.SyncBinlog { // otherwise a power loss may have cut the log since the last heartbeat
			f.lastSeen = last.position
		}
	}
	f.lastSeen = f.lastSeen.Union(position.Read(beat.Restart.Before))
	v := f.judge()
	v.alone = alone
	if waived := position.Read(g.Shortfall.Position); v.admitted && g.Shortfall.Waived != 0 && !f.now.Covers(waived) { // it restarted again before it skipped
		v.skip, v.position = true, v.position.Union(waived)
	}
	return v
}

// askReplicas adds the other servers' positions to f.
func (r *Record) askReplicas(ctx context.Context, g *fsm.HostGroup, primaryBeat api.AgentHeartbeatRequest, f *restartFacts) {
	ctx, cancel := context.WithTimeout(ctx, min(r.Times.HeartbeatInterval, restartAsking))
	defer cancel()
	state, primary := r.Env.Store.State(), g.Primary()
	addresses := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Datasources, g.ReplicaSet())))), func(a string) bool {
		return a == primary || g.History.Abandons(a) || state.Agent(a) == nil && g.Replica(a) == ""
	})
	answers, errs := make([]api.AgentState, len(addresses)), make([]error, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() {
			errs[i] = r.Connections.OrderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{}, &answers[i])
		})
	}
	all.Wait()
	marks := r.Marks(g)
	for i, address := range addresses {
		answer := answers[i]
		has := answer.HighWater
		if beat := r.Presence.Agent(address); beat.Committed != g.Committed || beat.Reign != g.Reign {
			has = ""
			if answer.Source == primary { // its agent has yet to hear of this reign
				has = cmp.Or(answer.Received, answer.Applied)
			}
		}
		received := WithoutReplicas(state, g, position.State(has).Without(answer.ServerID).Position())
		if answer.HostCrashed && answer.Source == primary && answer.Unfit == "" { // R36: its mark may be lower than its data
			left := position.State(cmp.Or(answer.Received, answer.Applied)).Without(answer.ServerID).Position()
			received = received.Union(WithoutReplicas(state, g, left))
			if !g.IsMySQL() && answer.IORunning != "Yes" { // MariaDB shows what its relay log had only after applying it
				f.unsure = true
				if g.Replica(address) != "" && (f.patient || !primaryBeat.Restart.SyncBinlog) {
					f.silent = append(f.silent, address)
				}
			}
		}
		if g.Replica(address) != "" && answer.Unfit == "" && position.Read(cmp.Or(answer.Received, answer.Applied)).Covers(f.atStart) {
			f.uncopied = false
		}
		switch err, recorded := cmp.Or(errs[i], received.Err()), g.Replica(address) != ""; {
		case err != nil && recorded:
			f.silent = append(f.silent, address)
		case answer.Empty && recorded && !primaryBeat.Restart.SyncBinlog: // R42: only a synced binary log surely has what it acknowledged
			marks = AddMark(marks, address, received)
			f.silent = append(f.silent, address)
		case err != nil || !recorded && answer.Unfit != "": // an errant server is no good copy
			f.unsure = f.unsure || err != nil || !f.now.Covers(received)
		default:
			marks = AddMark(marks, address, received)
		}
	}
	if !IsRelease(g.Stranger) { // R28
		f.stranger = g.Stranger.Hosts
	}
	f.received = r.receivedFromPrimary(g, primaryBeat, marks)
}

// judgeOldAgent compares a restarted primary with the marks, although its agent asks for no admission.
func (r *Record) judgeOldAgent(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) restartVerdict {
	last := r.highestPositions.last(beat.Address)
	up := time.Duration(beat.UptimeS) * time.Second
	if !beat.ReadOnly || up == 0 || last.reign != reignOf(g) || up >= time.Since(last.at)+uptimeSlack {
		return restartVerdict{}
	}
	return restartVerdict{lacks: shortBy(position.OfPrimary(beat.Position, beat.Applied), r.receivedFromPrimary(g, beat, r.Marks(g)))}
}

// receivedFromPrimary unites the marks, without what replicas have from elsewhere. The reign's first position covers the
// writes of the group's other servers, unless a failover gave them up. A foreign domain is left from an earlier source.
func (r *Record) receivedFromPrimary(g *fsm.HostGroup, primary api.AgentHeartbeatRequest, marks []fsm.Received) gtid.Set {
	state, domains := r.Env.Store.State(), position.OfPrimary(primary.Position, primary.Applied)
	if last := r.highestPositions.last(primary.Address); last.reign == reignOf(g) {
		domains = domains.Union(last.position)
	}
	all := gtid.Set{}
	for _, m := range marks {
		if g.IsMySQL() { // the marks have only what came from the primary
			all = all.Union(position.Read(m.Position))
			continue
		}
		all = all.Union(position.Read(m.Position).Drop(func(last gtid.ID) bool {
			writer := strconv.FormatUint(uint64(last.Server), 10)
			if m.Address == primary.Address || writer == primary.ServerID {
				return false
			}
			foreign := domains.Err() == nil && !domains.Empty() && domains.Last(last.Domain) == gtid.ID{}
			return foreign || slices.ContainsFunc(g.Datasources, func(a string) bool {
				return a != primary.Address && fleet.Datasource(state, a).ServerID == writer
			})
		}))
	}
	return all
}

// recordShortfall stores a new shortfall for the next leader, or clears one that the primary has made up. The next
// heartbeat repeats a failed attempt.
func (r *Record) recordShortfall(ctx context.Context, g *fsm.HostGroup, p *primaryProcess) {
	if !p.verdict.compared {
		return
	}
	p.short = (gtid.Set{})
	if p.verdict.lacks != "" {
		p.short = p.verdict.position
	}
	change := &fsm.SetShortfall{Group: g.Name, Committed: g.Committed, Reign: g.Reign, Shortfall: fsm.Shortfall{Position: p.short.String()}}
	if g.Shortfall.Holds() == !p.short.Empty() || !propose.Supported(r.Env, change) {
		return
	}
	if err := propose.Report(ctx, r.Env, change); err != nil && ctx.Err() == nil {
		r.Env.Log.Warn("what the restarted primary lacks cannot be recorded", "group", g.Name, "error", err)
	}
}

// Shortfall returns the position that a group's primary is known to lack, or "".
func (r *Record) Shortfall(g *fsm.HostGroup) string {
	if g.Shortfall.Holds() {
		return g.Shortfall.Position
	}
	return r.restarts.get(g).short.String()
}

// Complete reports whether the process in a primary's heartbeat has all that its replicas have received (R29). It may still have
// to wait for a copy of its recovered transactions (R34), which no replica fetches during a failover.
func (r *Record) Complete(g *fsm.HostGroup, primary api.AgentHeartbeatRequest) bool {
	switch p := r.restarts.get(g); {
	case primary.Empty || r.Shortfall(g) != "":
		return false
	case primary.Restart != nil:
		return p.checking && p.started == primary.Started && (p.verdict.admitted || p.verdict.complete)
	}
	return position.OfPrimary(primary.Position, primary.Applied).Covers(r.receivedFromPrimary(g, primary, r.Marks(g)))
}

// Admission returns the verdict for a group's agents. held means that the primary's agent gets no lease.
func (r *Record) Admission(g *fsm.HostGroup) (a api.Admission, held bool) {
	p := r.restarts.get(g)
	switch beat := r.Presence.Agent(g.Primary()); {
	case beat.Empty || r.Shortfall(g) != "" || p.checking && p.verdict.lacks != "": // R42
		return api.Admission{Behind: true}, true
	case p.checking && p.verdict.admitted:
		skip := p.verdict.skip && g.Site.Writes() // R49: a standby gets the same transactions again under the same GTIDs
		a = api.Admission{Started: p.started, Skip: skip, Past: p.verdict.position.String()}
	case p.checking:
		return a, true
	case beat.Answers() && beat.Restart == nil:
		a.Started = beat.Started
	}
	if i := slices.IndexFunc(g.Received, func(r fsm.Received) bool { return r.Address == g.Primary() }); i >= 0 && g.Shortfall.Waived != 0 {
		a.Kept, a.Waived = g.Received[i].Position, g.Shortfall.Position
	}
	return a, false
}

// Hold says why a restarted primary stays read-only.
type Hold struct {
	Rewound bool   // its data files are older than its binary log
	Lacks   string // what it certainly lacks
	Alone   bool   // clients saw more confirmed than any replica is known to have received, so a failover loses writes too
	Doubt   string // otherwise, why nobody can tell
	Lasting bool   // the silent servers have had time to answer, so the doubt needs an operator
}

// Hold reports whether a group's primary is held back after a restart, and why.
func (r *Record) Hold(g *fsm.HostGroup) (_ Hold, held bool) {
	p, restart := r.restarts.get(g), r.Presence.Agent(g.Primary()).Restart
	switch short := r.Shortfall(g); {
	case short != "":
		return Hold{Alone: p.verdict.alone, Rewound: restart != nil && restart.Rewound, Lacks: cmp.Or(p.verdict.lacks, "the transactions up to "+position.Brief(short))}, true
	case !p.checking || p.verdict.admitted:
		return Hold{}, false
	}
	return Hold{Lacks: p.verdict.lacks, Doubt: p.verdict.doubt, Lasting: p.verdict.compared && time.Since(p.since) >= r.Times.Lease}, true
}
