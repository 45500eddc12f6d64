package sites

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	moveTime = time.Minute // in which a request must have led to a demotion or a promotion
	nearLag  = 2 * time.Second
)

// move takes the next step of an operator's request to promote this site, from the record.
func (s *Sites) move(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	open := state.Switch(g.OpenSwitch)
	switch {
	case g.Site.Moves():
		return lookEvery, s.advance(ctx, state, g)
	case open != nil && s.now()-open.Steps[0].Time > int64(moveTime):
		return lookEvery, s.keepWriting(ctx, "the other site's request has expired", g)
	case g.Site.Writes():
		to := g.Site
		to.Move, to.Copy = fsm.SiteMove{}, fsm.SiteCopy{}
		return 2 * lookEvery, s.change(ctx, g, to, "")
	}
	return lookEvery, nil
}

func (s *Sites) advance(ctx context.Context, state *fsm.State, g *fsm.HostGroup) error {
	move, m := g.Site.Move, s.recall(g.Name)
	lost, late := move.MayBeLost != "", time.Duration(s.now()-move.Until)
	waited := time.Duration(s.now() - int64(move.ID)) // the id is the time of the request
	change := fsm.SiteChange{From: g.Site.Epoch, To: g.Site.Epoch + 1, Move: move.ID, MayBeLost: move.MayBeLost}
	if open := state.Switch(g.OpenSwitch); open != nil && open.Kind == fsm.KindPromote {
		if lost && open.Site.Move != move.ID && open.Abort == "" {
			return propose.Report(ctx, s.Env, &fsm.AbortSwitch{ID: open.ID, Reason: "the source is lost"})
		}
		return nil
	}
	switch last := switchFor(state, g, fsm.KindPromote, change); {
	case last != nil:
		return s.giveUp(ctx, g, rolledBack(last))
	case !lost && offered(g, m.other), move.Asks && late < callTime: // the link goes on from here
		return nil
	case move.Asks:
		return s.giveUp(ctx, g, fmt.Sprintf("the other site has not given up the right to write within %s (%s); if it has done so unheard, "+
			"this site opens at the next contact", moveTime, cmp.Or(m.silence, "`zeroctl status` there says why")))
	case late > 0, waited > moveTime && !s.progress(g).Receiving: // only a standby that catches up gets more time
		return s.giveUp(ctx, g, fmt.Sprintf("nothing has changed, because the move could not begin within %s: %s", max(waited.Truncate(time.Minute), moveTime), cmp.Or(m.waits, "the keepers had no leader")))
	case g.OpenSwitch != "":
		s.waitFor(g, "switch "+g.OpenSwitch+" is open")
		return nil
	case lost:
		change.To = site.ForcedEpoch(max(g.Site.Epoch, m.other.Epoch), g.Site.Peer.Side)
		return s.giveUpOrWait(ctx, g, s.startPromotion(ctx, g, change))
	case g.Site.Paired():
		return s.giveUpOrWait(ctx, g, s.askForRight(ctx, g, change))
	}
	return s.giveUpOrWait(ctx, g, s.moveIn(ctx, state, g, change))
}

// giveUpOrWait gives the move up after a lasting refusal, and otherwise shows what it waits for.
func (s *Sites) giveUpOrWait(ctx context.Context, g *fsm.HostGroup, err error) error {
	if lasting(err) {
		return s.giveUp(ctx, g, words(err))
	}
	s.waitFor(g, words(err))
	return nil
}

// askForRight asks only once this site could open soon, because no site writes from the demotion on.
func (s *Sites) askForRight(ctx context.Context, g *fsm.HostGroup, change fsm.SiteChange) error {
	switch own := s.progress(g); {
	case g.Site.Yielded && s.recall(g.Name).other.Role == api.SiteStandby: // nothing was written since this site's demotion
	case !own.Receiving || own.LagMS == nil:
		return api.Errorf(api.NotReady, "%s", cmp.Or(own.Problem, "this site does not receive from the other one"))
	case *own.LagMS > nearLag.Milliseconds():
		return api.Errorf(api.NotReady, "this site is %d s behind", *own.LagMS/1000)
	}
	if err := s.Switches.CheckRole(ctx, g.Name, fsm.KindPromote, change); err != nil {
		return api.Errorf(api.NotReady, "%s", words(err)) // it passed when the operator asked
	}
	to := g.Site
	to.Move.Asks, to.Move.Until = true, min(to.Move.Until, s.now()+int64(moveTime))
	return s.change(ctx, g, to, "")
}

// moveIn promotes a standby that has caught up with its outside source, if that is still where the operator's request found it.
func (s *Sites) moveIn(ctx context.Context, state *fsm.State, g *fsm.HostGroup, change fsm.SiteChange) error {
	beat, final := s.primary(g), position.State(g.Site.Outside.State)
	if !position.OfPrimary(beat.Position, beat.Applied).Covers(final.Position()) {
		return api.Errorf(api.NotReady, "%s", cmp.Or(s.progress(g).Problem, "this group has not applied "+position.Text(final.Position())+" yet"))
	}
	found, err := s.inspectStill(ctx, state, g, site.InspectOrder{Since: g.Site.Outside.State})
	if err != nil {
		return err
	}
	now := position.State(found.State)
	if found.Housekeeping != "" {
		now, final = now.Without(found.Housekeeping), final.Without(found.Housekeeping)
	}
	if !now.Equal(final) {
		return refused("the source has moved on to %s despite read_only: stop what writes there, and repeat the command", position.Brief(found.Position))
	}
	change.After = fsm.Position{GTIDPos: found.Position, GTIDState: found.State}
	return s.startPromotion(ctx, g, change)
}

func (s *Sites) startPromotion(ctx context.Context, g *fsm.HostGroup, change fsm.SiteChange) error {
	_, err := s.Switches.StartRole(ctx, s.Term(), g.Name, fsm.KindPromote, change, g.Site.Move.By, cmp.Or(g.Site.Move.Reason, plannedReason))
	return err
}

func (s *Sites) giveUp(ctx context.Context, g *fsm.HostGroup, why string) error {
	to := g.Site
	to.Move.Error = clip.Marked(why, 2*fsm.MaxEventText)
	return s.change(ctx, g, to, "the promotion is given up: "+to.Move.Error)
}

func (s *Sites) waitFor(g *fsm.HostGroup, what string) {
	s.remember(g.Name, func(m *memory) { m.waits = what })
}

// WithoutHousekeeping judges what a standby has received since its outside source was found still. A source that cannot be asked
// excuses nothing.
func (s *Sites) WithoutHousekeeping(ctx context.Context, g *fsm.HostGroup, extra gtid.Set) gtid.Set {
	var found site.Inspection
	source, err := s.Source(s.Env.Store.State(), g)
	if err == nil {
		found, err = s.inspect(ctx, g, source, site.InspectOrder{Since: g.Site.Outside.State})
	}
	if err != nil || found.Housekeeping == "" {
		return extra
	}
	return extra.Without(found.Housekeeping)
}
