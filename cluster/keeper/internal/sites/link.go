package sites

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

// silentAfter outlasts an election at the other site.
const silentAfter = 10 * time.Second

const (
	// offerLasts is how long after the last answer a standby may still take a yielded right to write. Later, an operator who
	// cannot reach this site may have promoted the other one again.
	offerLasts = 15 * time.Second
	// offerEnded is the same for the site that has yielded. It adds the times of the last answer and of the commit.
	offerEnded = offerLasts + 2*callTime
)

// link calls the other site of one group, and takes the steps that follow from the answers.
type link struct {
	*Sites
	term  uint64
	known *news

	last     report // the newest answer
	revision uint64 // of the pair at that time

	retryAt time.Time // of a promotion
	pauses  wait.Backoff
}

func (l *link) round(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	if !g.Site.Paired() {
		return lookEvery, nil
	}
	l.outage.noteLeader()
	began, revision := time.Now(), g.Site.Revision
	r, err := l.ask(ctx, state, g, question{Known: l.known})
	l.known = nil
	g = l.Env.Store.State().Group(g.Name)
	if !g.Site.Paired() || g.Site.Revision != revision { // the answer is a former peer's
		return 0, nil
	}
	if err != nil {
		l.remember(g.Name, func(m *memory) {
			m.silence = words(err)
			if !has(err, api.NotReady) {
				m.tried = began
			}
		})
		if min(time.Since(l.recall(g.Name).answered), l.Presence.Age()) > callTime {
			err = cmp.Or(l.keepWriting(ctx, "the other site does not answer", g), err)
		}
		return 4 * lookEvery, cmp.Or(l.takeUnheard(ctx, g), err)
	}
	if err := l.hear(ctx, g, r.Report, true); err != nil {
		return lookEvery, err
	}
	l.remember(g.Name, func(m *memory) { m.answered, m.tried, m.silence = time.Now(), began, "" })
	l.last, l.revision = r.Report, revision
	state = l.Env.Store.State()
	if g = state.Group(g.Name); g.Site.Revision == revision && !g.IsFrozen() {
		err = l.step(ctx, state, g, r.Report)
	}
	if err != nil {
		return lookEvery, err
	}
	l.known = &r.Report.news
	return 0, nil
}

// takeUnheard repeats a promotion after the link has failed. A standby that has the final position needs the link no more.
func (l *link) takeUnheard(ctx context.Context, g *fsm.HostGroup) error {
	m := l.recall(g.Name)
	current := l.revision == g.Site.Revision && m.other.State == l.last.State && time.Since(m.answered) < offerLasts
	if step, _ := site.Decide(l.news(g).State, l.last.State); step != site.Promote || !current || g.IsFrozen() {
		return nil
	}
	return l.step(ctx, l.Env.Store.State(), g, l.last)
}

// OfferHolds refuses the commit of a planned promotion whose offer is too old (R48).
func (s *Sites) OfferHolds(g *fsm.HostGroup) error {
	m := s.recall(g.Name)
	if g.Site.Paired() && (time.Since(m.answered) >= offerLasts || !offered(g, m.other)) {
		return api.Errorf(api.NotReady, "the other site has not confirmed for %v that it stays read-only, and an operator may have opened it", offerLasts)
	}
	return nil
}

// hear takes from a report what holds even if the report is replayed. An answer is fresh, and a call may not be.
func (s *Sites) hear(ctx context.Context, g *fsm.HostGroup, other report, fresh bool) error {
	to, note := g.Site, ""
	s.remember(g.Name, func(m *memory) {
		if fresh || other.Time > m.other.Time && other.Epoch >= m.other.Epoch {
			m.other, m.heard = other, time.Now()
		}
	})
	if fresh || other.Time > to.Peer.Told {
		to.Peer = other.update(to.Peer)
	}
	if fresh && !to.Writes() && other.Events != nil {
		noteEvents(&to, other.Events, other.Idle)
	}
	own := site.State{Role: to.Role, Epoch: to.Epoch, Yielded: to.Yielded}
	if step, next := site.Decide(own, other.State); step == site.Freeze { // R50
		to.Role, to.Epoch, to.Yielded = next.Role, next.Epoch, next.Yielded
		to.Extra = fsm.SiteExtra{Shared: cmp.Or(other.TurnState, other.Turn)}
		note = "the other site was promoted without this one, which now takes no clients"
	}
	return s.change(ctx, g, to, note)
}

// step acts on an answer (R48).
func (l *link) step(ctx context.Context, state *fsm.State, g *fsm.HostGroup, other report) error {
	step, next := site.Decide(l.news(g).State, other.State)
	change := fsm.SiteChange{From: g.Site.Epoch, To: next.Epoch}
	turn := fsm.Position{GTIDPos: other.Turn, GTIDState: other.TurnState}
	to := g.Site
	to.Epoch, to.Yielded = next.Epoch, next.Yielded
	switch step {
	case site.Demote:
		change.Move = other.Move
		return l.demote(ctx, state, g, change, other.Reason)
	case site.Promote:
		change.After = turn
		return l.take(ctx, state, g, change)
	case site.YieldBack:
		to.Turn, to.Move.Error = turn, "an operator has promoted the other site again"
		return l.change(ctx, g, to, "the right to write goes back to the other site")
	case site.Adopt:
		return l.change(ctx, g, to, "")
	case site.Stay, site.Freeze: // hear freezes
	}
	l.retryAt, l.pauses = time.Time{}, promotionPauses
	if g.Site.Moves() && other.Refusal.Move == g.Site.Move.ID {
		return l.giveUp(ctx, g, "the other site stays the main site: "+other.Refusal.Why)
	}
	return l.keepWriting(ctx, "the other site has given up the move", g)
}

// demote makes one attempt for each move, because each holds the clients' writes.
func (l *link) demote(ctx context.Context, state *fsm.State, g *fsm.HostGroup, change fsm.SiteChange, reason string) error {
	var why string
	switch last := switchFor(state, g, fsm.KindDemote, change); {
	case l.recall(g.Name).refusal.Move == change.Move, g.OpenSwitch != "":
		return nil
	case last != nil:
		why = rolledBack(last)
	default:
		_, err := l.Switches.StartRole(ctx, l.term, g.Name, fsm.KindDemote, change, "the other site", cmp.Or(reason, plannedReason))
		if !lasting(err) {
			return err
		}
		why = words(err)
	}
	l.remember(g.Name, func(m *memory) { m.refusal = refusal{change.Move, why} })
	return nil
}

var promotionPauses = wait.Backoff{Min: time.Second, Max: 15 * time.Second}

// take promotes this site after the other has yielded. It never gives up, because no site writes meanwhile.
func (l *link) take(ctx context.Context, state *fsm.State, g *fsm.HostGroup, change fsm.SiteChange) error {
	forced := g.Site.Moves() && g.Site.Move.MayBeLost != ""
	if forced || g.OpenSwitch != "" {
		return nil
	}
	if last := switchFor(state, g, fsm.KindPromote, change); last != nil && time.Now().Before(l.retryAt) {
		l.waitFor(g, rolledBack(last))
		return nil
	}
	move := g.Site.Move
	_, err := l.Switches.StartRole(ctx, l.term, g.Name, fsm.KindPromote, change, cmp.Or(move.By, "the other site"), cmp.Or(move.Reason, plannedReason))
	l.waitFor(g, words(err))
	if err == nil {
		l.retryAt = time.Now().Add(l.pauses.Next())
	}
	return err
}

// keepWriting aborts a demotion that has not committed.
func (s *Sites) keepWriting(ctx context.Context, why string, g *fsm.HostGroup) error {
	open := s.Env.Store.State().Switch(g.OpenSwitch)
	if open == nil || open.Kind != fsm.KindDemote || !open.IsOpen() || open.Committed() || open.Abort != "" {
		return nil
	}
	return propose.Report(ctx, s.Env, &fsm.AbortSwitch{ID: open.ID, Reason: why})
}

// switchFor returns the last switch that has tried a change, or nil.
func switchFor(state *fsm.State, g *fsm.HostGroup, kind string, change fsm.SiteChange) (last *fsm.Switch) {
	for _, s := range state.Switches() {
		same := s.Group == g.Name && s.Kind == kind && s.Site.From == change.From && s.Site.Move == change.Move
		if same && (last == nil || s.Number > last.Number) {
			last = s
		}
	}
	return last
}

func rolledBack(s *fsm.Switch) string {
	return fmt.Sprintf("switch %s was rolled back: %s", s.ID, s.Error)
}

// lasting reports whether an error is a refusal that a second try would meet again.
func lasting(err error) bool {
	switch code, _ := api.CodeOf(err); code {
	case api.OK, api.NotLeader, api.NoLeader, api.OutcomeUnknown, api.StaleGeneration, api.NotReady, api.Busy,
		api.SwitchInProgress, api.NetConnect, api.Deadline, api.Cancelled:
		return false
	default:
		return true
	}
}
