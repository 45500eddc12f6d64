package keeper

import (
	"cmp"
	"context"
	"fmt"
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
	"github.com/zerokeeper/zero/transport/rpc"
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
	admitted int64    // start time of the last process that was reported as admitted
	owed     gtid.Set // what replicas had received while that process ran or lay dead

	checking bool  // the last heartbeat showed a process without an admission
	started  int64 // that process; 0: its agent is too old to say
	since    time.Time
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
func (k *Keeper) checkRestart(ctx context.Context, g *fsm.HostGroup, beat api.AgentHeartbeatRequest) {
	p := k.restarts.get(g)
	was, runs := p.verdict, beat.MySQL.Status == 1
	switch {
	case beat.Restart != nil:
		if !p.checking || p.started != beat.Started {
			p.since = time.Now()
		}
		p.checking, p.started = true, beat.Started
		p.verdict = k.judgeRestart(ctx, g, beat, p)
		k.recordShortfall(ctx, g, &p)
	case runs && beat.Started == 0:
		p.verdict = k.judgeOldAgent(g, beat)
		p.checking, p.started = p.verdict.lacks != "", 0
	case runs || beat.Dead && !p.checking:
		p.checking, p.verdict, p.owed = false, restartVerdict{}, k.receivedFromPrimary(g, beat, k.marks(g))
		p.admitted = cmp.Or(beat.Started, p.admitted)
	}
	if p.verdict.lacks != "" && was.lacks == "" {
		k.log.Error("the restarted primary lacks what replicas have received: it stays read-only", "group", g.Name, "datasource", beat.Address, "lacks", p.verdict.lacks)
	}
	k.restarts.put(p)
}

// judgeRestart asks the group's servers for their positions, and judges the primary.
func (k *Keeper) judgeRestart(ctx context.Context, g *fsm.HostGroup, beat api.AgentHeartbeatRequest, p primaryProcess) restartVerdict {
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
	f := restartFacts{atStart: position.Read(beat.Restart.AtStart), now: position.OfPrimary(beat.Position, beat.Applied), owed: position.Read(k.shortfall(g)), patient: time.Since(p.since) < k.times.Lease}
	if f.rewound = beat.Restart.Rewound; f.rewound && len(g.Datasources) > 1 {
		f.owed = f.owed.Union(f.now) // replicas that are silent have it too
	}
	if p.admitted != beat.Started {
		f.owed = f.owed.Union(p.owed)
	}
	k.askReplicas(ctx, g, beat, &f)
	if !f.now.Covers(f.received) { // a privileged writer makes the replicas seem ahead of the heartbeat
		var log api.Binlog
		ctx, cancel := context.WithTimeout(ctx, min(k.cfg.HeartbeatInterval, restartAsking))
		defer cancel()
		err := k.conns.OrderAgent(ctx, beat.Address, api.BinlogFetch, nil, api.BinlogFetchRequest{Role: api.BinlogMaster}, &log)
		if err = cmp.Or(err, position.Check(log.GTIDBinlogPos, log.GTIDSlavePos)); err != nil {
			return restartVerdict{doubt: "its position cannot be read: " + display.Line(err)}
		}
		f.now = position.OfPrimary(log.GTIDBinlogPos, log.GTIDSlavePos)
	}
	if last := k.receipts.last(beat.Address); last.reign == reignOf(g) {
		f.unbroken = time.Duration(beat.UptimeS)*time.Second >= time.Since(last.at)+uptimeSlack && f.now.Covers(last.position)
		if beat.Restart.SyncBinlog { // otherwise a power loss may have cut the log since the last heartbeat
			f.witnessed = last.position
		}
	}
	f.witnessed = f.witnessed.Union(position.Read(beat.Restart.Before))
	v := f.judge()
	if waived := position.Read(g.Shortfall.Position); v.admitted && g.Shortfall.Waived != 0 && !f.now.Covers(waived) { // it restarted again before it skipped
		v.skip, v.position = true, v.position.Union(waived)
	}
	return v
}

// askReplicas adds the other servers' positions to f.
func (k *Keeper) askReplicas(ctx context.Context, g *fsm.HostGroup, primaryBeat api.AgentHeartbeatRequest, f *restartFacts) {
	ctx, cancel := context.WithTimeout(ctx, min(k.cfg.HeartbeatInterval, restartAsking))
	defer cancel()
	state, primary := k.cfg.Store.State(), g.Datasources[g.Writable]
	addresses := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Datasources, g.ReplicaSet())))), func(a string) bool {
		return a == primary || state.Agent(a) == nil && g.Replica(a) == ""
	})
	answers, errs := make([]api.AgentState, len(addresses)), make([]error, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() {
			errs[i] = k.conns.OrderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{}, &answers[i])
		})
	}
	all.Wait()
	marks := k.marks(g)
	for i, address := range addresses {
		answer := answers[i]
		has := answer.HighWater
		if beat := k.presence.Agent(address); beat.Committed != g.Committed || beat.Reign != g.Reign {
			if has = ""; answer.Source == primary { // its agent has yet to hear of this reign
				has = cmp.Or(answer.Received, answer.Applied)
			}
		}
		received := position.Read(has).Without(answer.ServerID)
		switch err, recorded := cmp.Or(errs[i], received.Err()), g.Replica(address) != ""; {
		case err != nil && recorded:
			f.silent = append(f.silent, address)
		case err != nil || !recorded && answer.Unfit != "": // an errant server is no good copy
			f.unsure = f.unsure || err != nil || !f.now.Covers(received)
		default:
			marks = addMark(marks, address, received)
		}
	}
	if g.Stranger.Hosts != releasingKill { // R28
		f.stranger = g.Stranger.Hosts
	}
	f.received = k.receivedFromPrimary(g, primaryBeat, marks)
}

// judgeOldAgent compares a restarted primary with the marks, although its agent asks for no admission.
func (k *Keeper) judgeOldAgent(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) restartVerdict {
	last := k.receipts.last(beat.Address)
	up := time.Duration(beat.UptimeS) * time.Second
	if !beat.ReadOnly || up == 0 || last.reign != reignOf(g) || up >= time.Since(last.at)+uptimeSlack {
		return restartVerdict{}
	}
	return restartVerdict{lacks: shortBy(position.OfPrimary(beat.Position, beat.Applied), k.receivedFromPrimary(g, beat, k.marks(g)))}
}

// receivedFromPrimary unites the marks, without what replicas have from elsewhere. The reign's first position covers the
// writes of the group's other servers, unless a failover gave them up. A foreign domain is left from an earlier source.
func (k *Keeper) receivedFromPrimary(g *fsm.HostGroup, primary api.AgentHeartbeatRequest, marks []fsm.Received) gtid.Set {
	state, domains := k.cfg.Store.State(), position.OfPrimary(primary.Position, primary.Applied)
	if last := k.receipts.last(primary.Address); last.reign == reignOf(g) {
		domains = domains.Union(last.position)
	}
	all := gtid.Set{}
	for _, m := range marks {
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
func (k *Keeper) recordShortfall(ctx context.Context, g *fsm.HostGroup, p *primaryProcess) {
	if !p.verdict.compared {
		return
	}
	if p.short = (gtid.Set{}); p.verdict.lacks != "" {
		p.short = p.verdict.position
	}
	change := &fsm.SetShortfall{Group: g.Name, Committed: g.Committed, Reign: g.Reign, Shortfall: fsm.Shortfall{Position: p.short.String()}}
	if g.Shortfall.Holds() == !p.short.Empty() || !propose.Supported(k.env, change) {
		return
	}
	if err := propose.Report(ctx, k.env, change); err != nil && ctx.Err() == nil {
		k.log.Warn("what the restarted primary lacks cannot be recorded", "group", g.Name, "error", err)
	}
}

// shortfall returns the position that a group's primary is known to lack, or "".
func (k *Keeper) shortfall(g *fsm.HostGroup) string {
	if g.Shortfall.Holds() {
		return g.Shortfall.Position
	}
	return k.restarts.get(g).short.String()
}

// admission returns the verdict for a group's agents. held means that the primary's agent gets no lease.
func (k *Keeper) admission(g *fsm.HostGroup) (a api.Admission, held bool) {
	p := k.restarts.get(g)
	switch beat := k.presence.Agent(g.Datasources[g.Writable]); {
	case k.shortfall(g) != "" || p.checking && p.verdict.lacks != "":
		return api.Admission{Behind: true}, true
	case p.checking && p.verdict.admitted:
		a = api.Admission{Started: p.started, Skip: p.verdict.skip, Past: p.verdict.position.String()}
	case p.checking:
		return a, true
	case beat.Fresh() && beat.MySQL.Status == 1 && beat.Restart == nil:
		a.Started = beat.Started
	}
	if i := slices.IndexFunc(g.Received, func(r fsm.Received) bool { return r.Address == g.Datasources[g.Writable] }); i >= 0 && g.Shortfall.Waived != 0 {
		a.Kept, a.Waived = g.Received[i].Position, g.Shortfall.Position
	}
	return a, false
}

// restartProblems reports a primary that is held back.
func (k *Keeper) restartProblems(g *fsm.HostGroup, add func(format string, args ...any)) {
	p, primary := k.restarts.get(g), g.Datasources[g.Writable]
	reopen := fmt.Sprintf("`zeroctl group reopen %s --reason TEXT`", g.Name)
	beat := k.presence.Agent(primary)
	switch short := k.shortfall(g); {
	case short != "" && beat.Restart != nil && beat.Restart.Rewound:
		add("host group %s: %s was restarted without the data of its last transactions, and stays read-only: run `zeroctl switch start --group %s --failover --reason TEXT`", g.Name, primary, g.Name)
	case short != "" || p.checking && p.verdict.lacks != "":
		add("host group %s: %s was restarted without %s, which replicas have received, and stays read-only: keep them with `zeroctl switch start --group %s --failover --reason TEXT`, or give them up with %s",
			g.Name, primary, cmp.Or(p.verdict.lacks, "the transactions up to "+short), g.Name, reopen)
	case !p.checking || p.verdict.admitted:
	case p.verdict.compared && time.Since(p.since) >= k.times.Lease && g.Stranger.Marked():
		add("host group %s: %s was restarted, and stays read-only: %s; put the primary's newest data back, or save what only that server has and open the primary with %s", g.Name, primary, p.verdict.doubt, reopen)
	case p.verdict.compared && time.Since(p.since) >= k.times.Lease:
		add("host group %s: %s was restarted, and stays read-only: %s; bring that server and its agent back, or open the primary with %s", g.Name, primary, p.verdict.doubt, reopen)
	default:
		add("host group %s: %s was restarted, and stays read-only: %s", g.Name, primary, p.verdict.doubt)
	}
}

// groupReopen lets a held primary open, and gives up what only replicas have.
func (k *Keeper) groupReopen(ctx context.Context, c *rpc.Request[api.GroupReopenRequest]) (api.GroupReopenAnswer, error) {
	var answer api.GroupReopenAnswer
	if err := k.leads(); err != nil {
		return answer, err
	}
	state := k.cfg.Store.State()
	if _, again, err := propose.Replied(state, c.Raw); again || err != nil {
		return answer, err
	}
	g := state.Group(c.Body.HostGroup)
	if g == nil || g.Removed {
		return answer, api.Errorf(api.KeyMissing, "no host group %q", c.Body.HostGroup)
	}
	p, primary := k.restarts.get(g), g.Datasources[g.Writable]
	beat := k.presence.Agent(primary)
	has := position.OfPrimary(beat.Position, beat.Applied)
	switch {
	case c.Body.Reason == "":
		return answer, api.Errorf(api.BadRequest, "%s: a reason is needed: it is what the others will read", c.Raw.Name)
	case p.checking && p.started == 0:
		return answer, api.Errorf(api.InvalidSwitch, "the agent of %s is too old to keep the replicas' GTIDs from being reused: upgrade it first", primary)
	case !p.checking || p.verdict.admitted || !p.verdict.compared || beat.Restart == nil || beat.Silent:
		return answer, api.Errorf(api.InvalidSwitch, "%s is not a running primary that is held back for its replicas: see `zeroctl status`", primary)
	case has.Err() != nil:
		return answer, api.Errorf(api.InvalidSwitch, "the position of %s cannot be read: %v", primary, has.Err())
	case beat.Restart.Rewound:
		return answer, api.Errorf(api.InvalidSwitch, "the binary log of %s has transactions that its data files lack: fail over, or restore it with `zeroctl backup restore` and without that log", primary)
	case p.verdict.lacks != "" && !position.Read(beat.Restart.AtStart).Covers(has):
		return answer, api.Errorf(api.InvalidSwitch, "%s has logged transactions after %s under GTIDs that its replicas know as others: fail over, or restore it again and keep "+
			"all clients away, because the first read of a MEMORY table is logged too",
			primary, beat.Restart.AtStart)
	}
	answer.GivenUp = cmp.Or(p.verdict.lacks, "whatever only the silent servers have received")
	waiver := &fsm.SetShortfall{
		Group: g.Name, Committed: g.Committed, Reign: g.Reign, Why: c.Body.Reason,
		Shortfall: fsm.Shortfall{Position: p.verdict.position.String(), Waived: p.started},
		Received:  []fsm.Received{{Address: primary, Position: has.String()}},
	}
	if _, err := k.env.Propose(ctx, c.Raw, waiver); err != nil {
		return api.GroupReopenAnswer{}, err
	}
	k.log.Warn("a restarted primary was reopened by force", "group", g.Name, "datasource", primary, "given_up", answer.GivenUp, "by", c.Caller.ID, "reason", c.Body.Reason)
	return answer, nil
}
