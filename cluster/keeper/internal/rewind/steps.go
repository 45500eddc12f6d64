package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// limits bound the states that close writes before the commit. The agent bounds the swap, whose time depends on the server.
var limits = map[string]time.Duration{
	fsm.RewindStopping:  30 * time.Second,
	fsm.RewindFencing:   30 * time.Second,
	fsm.RewindArchiving: 2 * time.Minute,
}

// undoLimit is how long an undone rewind waits for the primary before a failover is allowed again.
const undoLimit = time.Minute

// outcome is a round's result: the next state, or what the rewind waits for.
type outcome struct {
	fsm.AdvanceRewind
	waits string
}

func next(state string) outcome { return outcome{AdvanceRewind: fsm.AdvanceRewind{To: state}} }

func waiting(format string, args ...any) outcome { return outcome{waits: fmt.Sprintf(format, args...)} }

// round is one run of a rewind's current step. Record and stamp come from one state.
type round struct {
	*Driver
	state  *fsm.State
	group  *fsm.HostGroup
	rewind fsm.Rewind
	age    time.Duration // of the state or of its last progress, under this leader

	memory *memory
}

// memory is what the rounds of one state share. The next leader does without it.
type memory struct {
	refusal refusal
	order   *site.CopyOrder
}

var steps = map[string]func(round, context.Context) outcome{
	fsm.RewindRestoring:  round.restoring,
	fsm.RewindStopping:   round.stopping,
	fsm.RewindFencing:    round.fencing,
	fsm.RewindArchiving:  round.archiving,
	fsm.RewindSwapping:   round.swapping,
	fsm.RewindCommitting: round.committing,
	fsm.RewindRebuilding: round.rebuilding,
	fsm.RewindReopening:  round.reopening,
	fsm.RewindFinishing:  round.finishing,
	fsm.RewindUndoing:    round.undoing,
}

func (r round) run(ctx context.Context) outcome {
	undoable, agent := r.rewind.Undecided() && r.rewind.State != fsm.RewindUndoing, r.Presence.Agent(r.rewind.Address)
	switch {
	case undoable && r.rewind.Abort != "":
		return r.undo("aborted: %s", r.rewind.Abort)
	case undoable && r.group.RoleBarsRewind(r.rewind.Target) != "":
		return r.undo("%s", r.group.RoleBarsRewind(r.rewind.Target))
	case undoable && r.rewind.State != fsm.RewindRestoring && agent.Silent && agent.Age > r.Silence:
		return r.undo("the agent of %s has been silent for %s", r.rewind.Address, agent.Age.Round(time.Second))
	}
	bounded, cancel := context.WithTimeout(ctx, r.Times.CallTimeout+time.Duration(r.group.Settings.FenceTimeout))
	defer cancel()
	out := r.confirm(ctx, steps[r.rewind.State](r, bounded))
	if limit := limits[r.rewind.State]; out.To == "" && limit != 0 && r.age > limit {
		return r.undo("no result after %s: %s", limit, cmp.Or(out.waits, "the agent is still at work"))
	}
	return out
}

// undo abandons the rewind. While the group still serves, nothing has changed that would need undoing.
func (r round) undo(format string, args ...any) outcome {
	out := next(fsm.RewindUndoing)
	if r.rewind.State == fsm.RewindRestoring {
		out.To = fsm.RewindUndone
	}
	out.Error = phrase.UndoneWhile(r.rewind.State, fmt.Sprintf(format, args...))
	return out
}

func (r round) primary() string { return r.group.Primary() }

func (r round) meta() wire.Meta {
	return wire.Meta{{Key: api.MetaStamp, Value: fleet.StampOf(r.state, r.group).String()}, {Key: api.MetaSwitchID, Value: r.rewind.ID}}
}

func (r round) order() api.RewindOrder {
	return api.RewindOrder{ID: r.rewind.ID, HostGroup: r.group.Name, Stamp: fleet.StampOf(r.state, r.group), Past: r.rewind.Past}
}

// report returns the agent's current report of a rewind, or the zero value.
func (d *Driver) report(rewind fsm.Rewind) api.TaskReport {
	beat := d.Presence.Agent(rewind.Address)
	for _, t := range slices.Backward(beat.Tasks.Reports) {
		if beat.Fresh() && t.Kind == api.TaskRewind && t.ID == rewind.ID {
			return t
		}
	}
	return api.TaskReport{}
}

// await repeats an order until the agent reports the phase. Without that report it returns the round's outcome.
func (r round) await(ctx context.Context, phase, order string, body any) (_ api.TaskReport, _ outcome, reached bool) {
	address, report := r.rewind.Address, r.report(r.rewind)
	if out, reached := r.judge(report, phase); reached || out.To != "" {
		return report, out, reached
	}
	switch err := r.Connections.OrderAgent(ctx, address, order, nil, body, nil); {
	case err == nil:
		return report, outcome{waits: report.Error}, false
	case fleet.Refused(err):
		return report, r.undo("the agent of %s refuses: %s", address, display.Line(err)), false
	default:
		return report, waiting("the agent of %s has not taken the order: %s", address, display.Line(err)), false
	}
}

// judge says whether the agent has reached a phase, or else has failed.
func (r round) judge(report api.TaskReport, phase string) (_ outcome, reached bool) {
	if report.State != "" && report.State != api.TaskRunning {
		return r.undo("the agent of %s reports the %s as %s: %s", r.rewind.Address, r.rewind.Target.Noun(), report.State, report.Error), false
	}
	return outcome{waits: report.Error}, report.State == api.TaskRunning && report.Phase == phase
}

// awaitData has the new data built beside the server.
func (r round) awaitData(ctx context.Context) (_ api.TaskReport, _ outcome, reached bool) {
	if r.rewind.Target.IsCopy() {
		return r.awaitCopy(ctx)
	}
	order := api.RewindRestoreRequest{ID: r.rewind.ID, HostGroup: r.group.Name, Target: shownTarget(r.rewind.Target), KeyRef: r.rewind.KeyRef}
	return r.await(ctx, api.RewindRestored, api.RewindRestore, order)
}

func (r round) restoring(ctx context.Context) outcome {
	// An agent that has not heard of the last commit would try to archive its abandoned server.
	if known := r.Presence.Agent(r.rewind.Address).History; r.group.History.Abandons(r.rewind.Address) &&
		(known == nil || known.Rewound < r.group.History.Rewound) {
		return waiting("the agent of %s has not heard of the last in-place PITR yet", r.rewind.Address)
	}
	report, out, reached := r.awaitData(ctx)
	if !reached {
		return out
	}
	if err := r.obstacle(r.state, r.group, r.rewind.Address, r.rewind.Target); err != nil { // the restore may have taken hours
		return waiting("the restored data is ready, but %s", display.Line(err))
	}
	out = next(fsm.RewindStopping)
	out.Position = report.Position
	return out
}

// stopping holds writes on every proxy, or waits out its lease (R2). It severs the work in flight, which the rewind gives up anyway.
func (r round) stopping(ctx context.Context) outcome {
	ctx, cancel := context.WithTimeout(ctx, r.Times.Wait)
	defer cancel()
	body := api.StopWritingProxyDatasourceRequest{
		HostGroup: r.group.Name, Index: r.group.Writable, Primary: fleet.Datasource(r.state, r.primary()), Sever: true, HoldReads: true,
	}
	proxies := r.Voters.Holders(r.state, r.group.Cluster)
	errs := make([]error, len(proxies))
	var all sync.WaitGroup
	for i, p := range proxies {
		all.Go(func() {
			if r.Leases.ProxyLeft(p, r.group.Name) == 0 {
				return
			}
			if err := r.Connections.OrderProxy(ctx, p, api.StopWritingProxyDatasource, r.meta(), body, nil); !errors.Is(err, api.ErrNoSuchGroup) && err != nil {
				errs[i] = fmt.Errorf("proxy %s has not stopped writing: %w", p.ID, err)
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return waiting("%s", display.Line(err))
	}
	return next(fsm.RewindFencing)
}

// fencing makes the primary read-only, and reads the end of the old history. Only a lost primary, which another server
// replaces, counts as fenced when it is dead or its lease is out (R15).
func (r round) fencing(ctx context.Context) outcome {
	primary, out := r.primary(), next(fsm.RewindArchiving)
	body := api.FenceDatasourceRequest{
		HostGroup: r.group.Name, Primary: fleet.Datasource(r.state, primary), BoundMS: time.Duration(r.group.Settings.FenceTimeout).Milliseconds(),
	}
	var fenced api.AgentState
	switch err := r.Connections.OrderAgent(ctx, primary, api.FenceDatasource, r.meta(), body, &fenced); {
	case err == nil && fenced.ReadOnly && fenced.Binlog != nil:
		out.Past = fenced.Binlog.GTIDBinlogPos
	case primary != r.rewind.Address && !fenced.Dead && r.Leases.AgentLeft(primary, r.group.Name) > 0:
		return waiting("%s may still have a lease", primary)
	case primary != r.rewind.Address:
		out.Past = r.Presence.Agent(primary).Position
	case err == nil:
		return r.undo("the agent of %s did not confirm read_only and a position", primary)
	case fleet.Refused(err):
		return r.undo("%s is not fenced: %s", primary, display.Line(err))
	default:
		return waiting("%s is not fenced: %s", primary, display.Line(err))
	}
	return out
}

func (r round) archiving(ctx context.Context) outcome {
	if r.rewind.Target.IsCopy() {
		return r.detaching(ctx)
	}
	if r.rewind.Address == r.primary() { // a lost primary archives nothing more
		if _, out, reached := r.await(ctx, api.RewindArchived, api.RewindArchive, r.order()); !reached {
			return out
		}
	}
	return next(fsm.RewindSwapping)
}

// swapping ends in the commit point, once the server runs on the restored data.
func (r round) swapping(ctx context.Context) outcome {
	report, out, reached := r.await(ctx, api.RewindSwapped, api.RewindSwap, r.order())
	if reached {
		out = next(fsm.RewindCommitting)
		out.OldData = report.Location
	}
	return out
}

// committing tells the agent of the commit. From here on a rewind only goes forward (R23).
func (r round) committing(ctx context.Context) outcome {
	address, report := r.rewind.Address, r.report(r.rewind)
	if report.State == api.TaskDone {
		out := next(fsm.RewindRebuilding)
		out.Notes = report.Error
		return out
	}
	if err := r.Connections.OrderAgent(ctx, address, api.RewindCommit, nil, r.order(), nil); err != nil {
		return waiting("the agent of %s has not taken the commit: %s", address, display.Line(err))
	}
	return outcome{waits: report.Error}
}

// needsReplica reports whether a group's commits wait for an acknowledgement in any case.
func needsReplica(g *fsm.HostGroup) bool {
	return len(g.Datasources) > 1 && !g.MayDegrade()
}

// rebuilding keeps the primary read-only, so that no commit waits for a replica and blocks that replica's clone.
func (r round) rebuilding(context.Context) outcome {
	acknowledges := func(row fsm.Recorded) bool {
		b := r.Presence.Agent(row.Address)
		followsPrimary := b.Fresh() && b.Receiving && b.Source == r.primary()
		mayAcknowledge := b.SemiSync.Replica || !b.SemiSync.Managed
		return row.State != fsm.ReplicaLeaving && followsPrimary && mayAcknowledge
	}
	if !needsReplica(r.group) || slices.ContainsFunc(r.group.Recorded, acknowledges) || r.needsFailover() {
		return next(fsm.RewindReopening)
	}
	return waiting("no rebuilt replica acknowledges yet")
}

// needsFailover reports whether the primary is lost after a server was rebuilt from it. The rewind must then move on, because it
// blocks the failover to that server.
func (r round) needsFailover() bool {
	beat := r.Presence.Agent(r.primary())
	return (beat.Silent || beat.Dead) && slices.ContainsFunc(r.group.Datasources, func(address string) bool {
		b := r.Presence.Agent(address)
		return r.group.Replica(address) != "" || !r.group.History.Abandons(address) && b.Fresh() && b.Source == r.primary()
	})
}

// reopening gives the primary its lease. The proxies follow once a replica could take over (R17).
func (r round) reopening(context.Context) outcome {
	beat := r.Presence.Agent(r.primary())
	member := slices.ContainsFunc(r.group.Recorded, func(row fsm.Recorded) bool { return row.State == fsm.ReplicaMember })
	switch {
	case r.needsFailover():
	case !r.opened(beat) && r.group.Site.Writes():
		return waiting("%s is not writable yet", r.primary())
	case !r.opened(beat):
		return waiting("%s does not follow the source yet", r.primary())
	case !member && needsReplica(r.group):
		return waiting("no rebuilt replica is a member of the record yet")
	}
	return next(fsm.RewindFinishing)
}

func (r round) opened(b fleet.AgentBeat) bool { return b.Answers() && b.Open(r.group) }

func (r round) finishing(context.Context) outcome {
	if r.rewind.Target.IsCopy() {
		return r.finishingCopy()
	}
	return r.awaitBackup()
}

func (r round) awaitBackup() outcome {
	if backup, waits := tasks.RewindBackup(r.Env, r.state, r.group); backup.State != api.TaskDone {
		return outcome{waits: waits}
	}
	return next(fsm.RewindDone)
}

// undoing keeps the proxies held while the old data returns. The driver cancels the agent's work as a stray.
func (r round) undoing(context.Context) outcome {
	beat := r.Presence.Agent(r.primary())
	told := beat.Stamp.Compare(fleet.StampOf(r.state, r.group)) >= 0 // an older heartbeat may predate the fence
	switch {
	case beat.Silent || r.age > undoLimit: // a failover takes it from here
	case r.report(r.rewind).State == api.TaskRunning:
		return waiting("the agent of %s brings the old data back", r.rewind.Address)
	case !r.group.Site.Writes(): // the old data may be unable to follow the source
	case !r.rewind.Closed && !beat.Dead && !(told && r.opened(beat)):
		return waiting("%s is not writable yet", r.primary())
	}
	return next(fsm.RewindUndone)
}
