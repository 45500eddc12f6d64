package switching

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// stoppedReplicas is what a failover knows once the replicas have stopped receiving. It is in the leader's memory only: a new
// leader stops the replicas again, and so learns how far a catch-up has come.
type stoppedReplicas struct {
	policy string
	rows   []fsm.Replica // for the record; in the order of list
	list   []contender
	marks  []fsm.Received
	tried  map[pair]bool
	checks []fsm.Check // one for each catch-up, and for each replica that did not apply its relay log
	story  string      // the same in sentences
}

// tell adds an attempt to the record.
func (g *stoppedReplicas) tell(check fsm.Check, sentence string) {
	g.checks, g.story = append(g.checks, check), sentences(g.story, sentence)
}

// settleOnPrimary lets the best replica fetch what it lacks from the others, and apply everything. If that fails, another replica
// takes its place, provided that no further write is lost. Each round excludes a replica, which bounds the loop.
func (d *driver) settleOnPrimary(ctx context.Context, s *fsm.Switch, g *stoppedReplicas) (found choice, drained api.AgentState, err error) {
	var (
		failure error  // of the first choice
		least   string // what the first choice had received
	)
	for {
		if err := d.catchUp(ctx, s, g); err != nil {
			return found, drained, err
		}
		found, err = choose(g.list, g.marks, g.policy)
		if failure != nil && (err != nil || !position.Required(g.list[indexOf(g.list, found.address)].received).Covers(position.Required(least))) {
			return found, drained, failure
		}
		if err != nil {
			code, text := api.CodeOf(err)
			return found, drained, api.Errorf(code, "%s", sentences(g.story, text, noSources(g.list)))
		}
		chosen := &g.list[indexOf(g.list, found.address)]
		if text := d.Replicas.StrangerRisk(s.Group, chosen.received); text != "" { // R28
			if g.policy != fsm.PolicyAvailable {
				if group := d.Env.Store.State().Group(s.Group); group != nil { // MySQL's shutdown turns semi-sync off too
					text = sentences(text, d.Replicas.ShutdownRisk(group, position.Read(chosen.received)))
				}
				return found, drained, api.Errorf(api.MayLoseWrites, "an acknowledged write might be missing: %s; %s", text, strangerRemedy)
			}
			found.lost = sentences(found.lost, text)
		}
		if drained, err = d.applyRelayLog(ctx, s, *chosen); err == nil || givenUp(ctx, err) {
			return found, drained, err
		}
		if failure == nil {
			failure, least = err, chosen.received
		}
		why := cmp.Or(d.barredForRows(s, chosen.address), notApplied)
		chosen.excluded, chosen.noSource = because(why), why
		g.tell(fsm.Check{Rule: ruleApplied, Input: chosen.address + " has received " + position.Brief(chosen.received), Detail: display.Line(err)}, display.Line(err))
	}
}

const (
	ruleApplied = "the candidate applies what it received"
	notApplied  = "it did not apply what it has received"
)

// givenUp reports whether the whole step is over, and not only one replica's attempt.
func givenUp(ctx context.Context, err error) bool {
	return ctx.Err() != nil || stale(err)
}

// catchUp tries the planned catch-ups until none would give a better primary. It sends no order if the best candidate lacks nothing.
// Catch-ups that only serve a preference share one binlog_wait_time. A failed catch-up is no error, because choose then judges the
// replicas as they are.
func (d *driver) catchUp(ctx context.Context, s *fsm.Switch, g *stoppedReplicas) error {
	limit := time.Duration(s.Settings.BinlogWait)
	shared := time.Now().Add(limit)
	for {
		plan, ok := planCatchUp(g.list, g.marks, g.policy, g.tried)
		if !ok || !plan.needed && time.Now().After(shared) {
			return nil
		}
		candidate, source := &g.list[plan.candidate], &g.list[plan.source]
		g.tried[pair{candidate.address, source.address}] = true
		t := transfer{candidate: candidate.address, source: source.address, position: source.received, deadline: shared}
		if plan.needed {
			t.deadline, t.patient = time.Now().Add(limit), g.policy != fsm.PolicyAvailable
		}
		check := fsm.Check{Rule: ruleCatchUp, Input: t.input(candidate.received)}
		began := time.Now()
		err := d.supply(ctx, s, t)
		if err != nil {
			source.noSource = "the attempt failed"
		} else if err = d.fetch(ctx, s, t); err == nil {
			candidate.received = position.Join(candidate.received, t.position)
			candidate.hasApplied(candidate.received)
			source.hasApplied(t.position)
			g.rows[plan.candidate].Note = "caught up to " + position.Brief(t.position) + " from " + t.source
		} else if !givenUp(ctx, err) {
			d.stopFetching(ctx, s, g, plan.candidate)
		}
		if check.OK = err == nil; check.OK {
			check.Detail = fmt.Sprintf("%s caught up from %s in %v", t.candidate, t.source, time.Since(began).Round(time.Millisecond))
		} else {
			check.Detail = fmt.Sprintf("%s did not catch up from %s: %s", t.candidate, t.source, display.Line(err))
			d.Env.Log.Warn("a candidate did not catch up", "switch", s.ID, "datasource", t.candidate, "source", t.source, "error", err)
		}
		g.tell(check, check.Detail)
		if err != nil && givenUp(ctx, err) {
			return err
		}
	}
}

// transfer is one catch-up under way.
type transfer struct {
	candidate, source string
	position          string // that the source has received
	deadline          time.Time
	patient           bool // a working applier extends the deadline, because the failover would be refused otherwise
}

// input describes both sides for the record.
func (t transfer) input(had string) string {
	if more := position.Read(t.position).Minus(position.Read(had)); more.IsMySQL() {
		return fmt.Sprintf("%s had received %s, which %s lacked", t.source, position.Text(more), t.candidate)
	}
	return fmt.Sprintf("%s had received %s, and %s %s", t.candidate, had, t.source, t.position)
}

// supply has the source apply what it received.
func (d *driver) supply(ctx context.Context, s *fsm.Switch, t transfer) error {
	_, err := d.orderTransfer(ctx, s, t, t.source, api.SupplyDatasource, func(timeoutMS int64) any {
		return api.SupplyDatasourceRequest{HostGroup: s.Group, Source: d.member(s, t.source), TimeoutMS: timeoutMS}
	})
	if lost := d.lostByFilters(t.source); err == nil && lost != "" { // R38
		return api.Errorf(api.MayLoseWrites, "the candidate would lack %s", lost)
	}
	return err
}

// fetch has the candidate replicate from the source. After an error the candidate has no less than before, and may still receive.
func (d *driver) fetch(ctx context.Context, s *fsm.Switch, t transfer) error {
	state, err := d.orderTransfer(ctx, s, t, t.candidate, api.CatchUpDatasource, func(timeoutMS int64) any {
		return api.CatchUpDatasourceRequest{
			HostGroup: s.Group, Candidate: d.member(s, t.candidate), Source: d.member(s, t.source), GTID: t.position, TimeoutMS: timeoutMS,
		}
	})
	if err == nil && state.Incarnation != incarnationOf(s, t.candidate) { // R13
		return api.Errorf(api.NotPrepared, "the agent of %s was restarted since it was prepared", t.candidate)
	}
	return err
}

// orderTransfer gives one side its order, and succeeds only if that side has applied the position (R19).
func (d *driver) orderTransfer(ctx context.Context, s *fsm.Switch, t transfer, address, name string, body func(timeoutMS int64) any) (api.AgentState, error) {
	final := func(err error) bool { return fleet.Refused(err) || d.away(err) }
	limit := max(time.Until(t.deadline), time.Millisecond)
	once := func() (api.AgentState, error) {
		wait := limit
		limit = time.Duration(s.Settings.BinlogWait) // of a repetition
		return d.orderWithin(ctx, address, name, body(wait.Milliseconds()), wait, final)
	}
	var (
		state api.AgentState
		err   error
	)
	if t.patient {
		state, err = d.whileApplying(ctx, s, address, once)
	} else {
		state, err = once()
	}
	if err == nil && !position.Required(appliedOf(state)).Covers(position.Required(t.position)) {
		err = api.Errorf(api.NotDrained, "%s has applied only %q of %s", address, position.Brief(appliedOf(state)), position.Brief(t.position))
	}
	return state, err
}

// stopFetching stops a candidate whose catch-up has failed, and learns how far it came. If the candidate does not answer,
// its first answer still counts (R19): since then it has received only what another replica has.
func (d *driver) stopFetching(ctx context.Context, s *fsm.Switch, g *stoppedReplicas, i int) {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Grace)
	defer cancel()
	was := &g.list[i]
	_, now := d.stopReceivingOne(ctx, s, fsm.PolicyAvailable, was.address)
	if now.stopped {
		*was = now
		d.survey.screenErrants(d.Env.Store.State().Group(s.Group), g.list)
	} else {
		was.excluded, was.noSource = now.excluded, now.excluded.Text
	}
	g.rows[i].Note = was.excluded.Text
}
