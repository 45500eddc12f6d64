package switching

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// tally counts the proxies' votes.
type tally struct {
	listed int      // proxies on the list
	yes    int      // of these, for the switch
	lapsed []string // of these, without a vote: silent, and without a lease
	ratio  int      // percentage that the yes votes must exceed
}

// passed reports whether the votes suffice. Lapsed proxies have no vote in a failover. The rest may be a minority around a
// cut-off leader, so they need a confirmation from the agent or a replica.
func (t tally) passed(confirmation string) bool {
	enough := func(asked int) bool { return t.yes > 0 && (t.yes*100 > asked*t.ratio || t.yes == asked) }
	return enough(t.listed) || confirmation != "" && enough(t.listed-len(t.lapsed))
}

// rule describes the count.
func (t tally) rule(confirmation string) string {
	text := fmt.Sprintf("%d of %d proxies voted for it; more than %d%% needed, or all", t.yes, t.listed-len(t.lapsed), t.ratio)
	if len(t.lapsed) > 0 {
		text += fmt.Sprintf("; silent and without a lease, so without a vote: %s; beside the proxies, %s",
			strings.Join(t.lapsed, ", "), cmp.Or(confirmation, "nobody says that the primary is gone"))
	}
	return text
}

// crashed reports whether the primary's agent has found the server's process gone in enough heartbeats in a row.
func (e evidence) crashed() bool { return e.dead >= max(e.probes, 1) }

// confirmation describes the agent or replicas that saw the primary fail, or returns "".
func (e evidence) confirmation() string {
	switch {
	case e.crashed():
		return "its agent says that mysqld is dead"
	case len(e.deaf) > 0 && len(e.hearing) == 0:
		return strings.Join(e.deaf, ", ") + " does not hear the primary"
	}
	return ""
}

// voting polls the proxies, unless the switch needs no votes. A missing answer is a missing vote, and never aborts the switch.
func (d *driver) voting(ctx context.Context, s *fsm.Switch) outcome {
	if err := d.aborted(); err != nil {
		return undo(fsm.StateRolledBack, err)
	}
	rule := ""
	switch {
	case s.ByOperator:
		rule = phrase.OperatorSkipsVote
	case !failover(s) && phrase.IsCleanStop(s.RequestedBy):
		rule = "skipped: clean stop"
	case !s.Settings.NeedVote:
		rule = "skipped: config"
	case d.neverOpened(s):
		rule = "skipped: the primary that " + s.Supersedes + " committed was never opened, no proxy has probed it"
	}
	if state := d.Env.Store.State(); rule == "" && failover(s) && state.Group(s.Group) != nil {
		switch e := d.survey.evidenceOf(state, state.Group(s.Group)); {
		case e.behind || e.empty:
			rule = "skipped: the primary lacks transactions, which the probes of proxies do not see"
		case e.stalls() || e.diskHangs():
			rule = "skipped: the primary ends no commit, which the probes of proxies do not see"
		case e.abandoned():
			rule = "skipped: most proxies have said that the primary is read-only, and its agent is gone"
		case e.isolated():
			rule = "skipped: the primary reaches no replica, which the probes of proxies do not see"
		}
	}
	if rule != "" {
		out := next(fsm.StateStopping, rule)
		out.VoteRule = rule
		return out
	}
	d.awaitConnections(ctx, s)
	t, err := d.poll(ctx, s)
	switch {
	case d.aborted() != nil:
		return undo(fsm.StateRolledBack, d.aborted())
	case err != nil:
		return undo(fsm.StateRolledBack, err)
	}
	confirmation := ""
	if state := d.Env.Store.State(); failover(s) && state.Group(s.Group) != nil {
		confirmation = d.survey.evidenceOf(state, state.Group(s.Group)).confirmation()
	}
	rule = t.rule(confirmation)
	out := next(fsm.StateStopping, rule)
	if !t.passed(confirmation) {
		out = undo(fsm.StateRolledBack, api.Errorf(api.TooFewVotes, "too few votes: %s", rule))
	}
	out.VoteRule = rule
	return out
}

// poll collects the votes concurrently, and records each.
func (d *driver) poll(ctx context.Context, s *fsm.Switch) (tally, error) {
	var (
		all     sync.WaitGroup
		mu      sync.Mutex
		failure error
		t       = tally{ratio: s.Settings.VoteRatio}
	)
	for _, p := range d.Voters.Named(d.Env.Store.State(), s.Cluster) {
		t.listed++
		all.Go(func() {
			v, lapsed := d.voteOf(ctx, s, p)
			err := propose.InTerm(ctx, d.Env, d.term, &fsm.CastVote{Generation: s.Generation, Vote: v})
			mu.Lock()
			defer mu.Unlock()
			if v.Vote {
				t.yes++
			}
			if lapsed {
				t.lapsed = append(t.lapsed, p.ID)
			}
			if err != nil {
				failure = fmt.Errorf("record the vote of %s: %w", v.Proxy, err)
			}
		})
	}
	all.Wait()
	slices.Sort(t.lapsed)
	return t, failure
}

// voteOf gets one proxy's vote. A failover retries briefly, because the proxy's probes may be behind. It retries an
// unreachable proxy until that proxy lapses.
func (d *driver) voteOf(ctx context.Context, s *fsm.Switch, p *fsm.Proxy) (v fsm.Vote, lapsed bool) {
	if !failover(s) {
		return d.vote(ctx, s, p), false
	}
	for began := time.Now(); ; wait.Sleep(ctx, votePause) {
		heard, cancel := d.heardProxy(ctx, p)
		v = d.vote(heard, s, p)
		cancel()
		switch {
		case v.Vote || ctx.Err() != nil:
			return v, false
		case v.NoAnswer != "" && d.Voters.Lapsed(p):
			v.NoAnswer = "it is silent and has no lease, so it has no vote: " + v.NoAnswer
			return v, true
		}
		patience := d.Waits.Grace
		if v.NoAnswer != "" && (!d.Connections.HasProxy(p) || d.Presence.Proxy(p).Silent) {
			patience += d.Times.Wait
		}
		if time.Since(began) >= patience {
			return v, false
		}
	}
}

// neverOpened reports whether s leaves a primary that no proxy ever wrote to.
func (d *driver) neverOpened(s *fsm.Switch) bool {
	old := d.Env.Store.State().Switch(s.Supersedes)
	return old != nil && !went(old, fsm.StateRecovering)
}

// votePause is the pause before a proxy is asked again in a failover.
const votePause = 50 * time.Millisecond

// probeNow reports whether the proxies may probe without their pauses. The pauses keep a short network fault from
// looking like a death. They add nothing while the agent says that the process is gone.
func (d *driver) probeNow(s *fsm.Switch) bool {
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	return failover(s) && g != nil && d.Presence.Agent(s.FromAddress).Fresh() && d.survey.evidenceOf(state, g).crashed()
}

// vote is one proxy's vote, or why there is none.
func (d *driver) vote(ctx context.Context, s *fsm.Switch, p *fsm.Proxy) fsm.Vote {
	ctx, cancel := context.WithTimeout(ctx, d.Times.VoteTimeout)
	defer cancel()
	v := fsm.Vote{Switch: s.ID, Proxy: p.ID, FromIndex: s.From, ToIndex: s.To}
	var answer api.ProxyVote
	body := api.ProxyVoteFetchRequest{HostGroup: s.Group, ToIndex: s.To, ProbeNow: d.probeNow(s)}
	err := d.Connections.OrderProxy(ctx, p, api.ProxyVoteFetch, d.meta(), body, &answer)
	switch {
	case err != nil:
		v.NoAnswer = err.Error()
		return v
	case answer.HostGroup != s.Group || answer.FromIndex != s.From || answer.ToIndex != s.To:
		v.NoAnswer = fmt.Sprintf("it voted on %s from %d to %d", answer.HostGroup, answer.FromIndex, answer.ToIndex)
		return v
	}
	v.Vote, v.Failures, v.Error, v.TargetReachable = answer.Vote, answer.Failures, answer.Error, answer.TargetReachable
	if answer.TargetError != "" {
		v.Error = strings.TrimPrefix(fmt.Sprintf("%s; it cannot log in to %s: %s", answer.Error, s.ToAddress, answer.TargetError), "; ")
	}
	if answer.LastSuccess != nil {
		v.LastSuccess = answer.LastSuccess.UnixNano()
	}
	return v
}
