package sites

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	plannedReason  = "planned move between sites"
	stillTime      = time.Second
	longestCatchUp = 24 * time.Hour
)

// promote checks and records an operator's request. The leader's loops carry it out.
func (s *Sites) promote(ctx context.Context, c *rpc.Request[site.PromoteRequest]) (plan site.Plan, _ error) {
	req := c.Body
	state, g, err := s.current(ctx, req.HostGroup)
	if err != nil {
		return plan, err
	}
	to := g.Site
	to.Move = fsm.SiteMove{ID: uint64(s.now()), Epoch: to.Epoch, By: "operator " + c.Caller.ID, Reason: clip.Marked(req.Reason, fsm.MaxEventText)}
	open, beat := state.Switch(g.OpenSwitch), s.primary(g)
	switch {
	case g.Site.Role == "":
		return plan, refused("host group %s follows no source, so there is nothing to promote: `zeroctl switchover` changes its primary", g.Name)
	case open != nil && open.Kind == fsm.KindDemote:
		return plan, api.Errorf(api.NotReady, "switch %s is demoting this site: try again when it has ended", open.ID)
	case g.Site.Writes() && (open == nil || open.Kind != fsm.KindPromote):
		return plan, nil
	case g.Site.Writes(), g.Site.Moves() && (!req.SourceLost || g.Site.Move.MayBeLost != ""):
		return site.Plan{Steps: []string{"wait for the open move"}}, nil
	case copying(g):
		return plan, refused("copy %s of host group %s is running: wait for it, or end it with `zeroctl backup rewind %[2]s --abort REASON`", g.Rewind.ID, g.Name)
	case g.AwaitsCopy() && (g.Site.Copy.Own || !req.SourceLost):
		return plan, refused("%s", uncopied(g))
	case !beat.Heard && !beat.Silent:
		return plan, api.Errorf(api.NotReady, "the new leader has not heard the primary's agent yet: try again")
	case req.SourceLost:
		plan, err = s.planLost(ctx, state, g, &to)
	case g.Site.Role == fsm.SiteFrozen:
		return plan, refused("host group %s is frozen, because the other site was promoted: `zeroctl site follow %[1]s` makes it the standby first", g.Name)
	case g.Site.Paired():
		plan, err = s.planMove(ctx, state, g)
	default:
		plan, err = s.planMoveIn(ctx, state, g, &to)
	}
	if err == nil && (open == nil || open.Kind != fsm.KindPromote) {
		err = s.Switches.CheckRole(ctx, g.Name, fsm.KindPromote, fsm.SiteChange{From: to.Epoch, To: to.Epoch + 1, MayBeLost: to.Move.MayBeLost})
	}
	if err != nil || !req.Apply {
		return plan, err
	}
	s.waitFor(g, "")
	patience := moveTime
	if !req.SourceLost {
		patience = max(moveTime, time.Duration(min(req.WaitMS, longestCatchUp.Milliseconds()))*time.Millisecond)
	}
	to.Move.Until = s.now() + int64(patience)
	return plan, s.change(ctx, g, to, "an operator asks for this site's promotion")
}

func (s *Sites) planMove(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (plan site.Plan, _ error) {
	r, err := s.ask(ctx, state, g, question{}) // which notices silence sooner
	if err == nil {
		r, err = s.ask(ctx, state, g, question{Name: callCheck})
	}
	other, own := r.Report, s.progress(g)
	switch {
	case has(err, api.NotReady) && time.Since(s.recall(g.Name).heard) < silentAfter: // an election
		return plan, err
	case err != nil:
		return plan, refused("a planned move needs both sites, and %s; if that site is lost, add --source-lost", words(err))
	case offered(g, other):
		return site.Plan{Steps: []string{"apply the other site's last writes, and open this site"}}, nil
	case other.Silence != "" && s.silentTo(ctx, state, g):
		return plan, refused("the other site does not reach this one's keepers: open their port, or give their address with "+
			"`zeroctl site follow %s --keepers-at` (it reports: %s)", g.Name, other.Silence)
	case g.Site.Yielded && other.Role == api.SiteStandby && other.Epoch < g.Site.Epoch:
		return site.Plan{Steps: []string{"take back the right to write, which the other site has not used", "open this site"}}, nil
	case other.Role != api.SiteMain:
		return plan, refused("the other site has the role %s, and no right to write that it could give: "+
			"run this command with --source-lost at the site with the newer data", other.Role)
	case other.Epoch != g.Site.Epoch || r.Code == api.SwitchInProgress:
		return plan, api.Errorf(api.NotReady, "the other site is still switching: try again")
	case own.Broken:
		return plan, refused("this site cannot catch up: %s", own.Problem)
	}
	plan.Steps = []string{
		"wait until this site has nearly caught up",
		"stop the writes at the other site, and make it the standby",
		"apply its last writes, and open this site",
	}
	record := g.Site
	off := noteEvents(&record, other.Events, other.Idle)
	s.planEvents(&plan, g, record, off)
	var there clients
	if err := cmp.Or(r.result(&there), checkPair(s.report(state, g), other)); err != nil {
		return plan, err
	}
	here, err := s.clients(state, g)
	if err != nil {
		return plan, err
	}
	d := here.differences(there, true)
	here.takeUsers(&plan, d)
	if here.follows {
		err = d.refusal(g.Name)
	}
	return plan, cmp.Or(err, here.checkPasswords(there))
}

// silentTo reports whether the other site's calls keep failing. Its last one may have met an election here.
func (s *Sites) silentTo(ctx context.Context, state *fsm.State, g *fsm.HostGroup) bool {
	var known *news
	for range callTime/holdTime + 2 {
		r, err := s.ask(ctx, state, g, question{Known: known})
		if err != nil || r.Report.Silence == "" {
			return err != nil
		}
		known = &r.Report.news
	}
	return true
}

func (s *Sites) planMoveIn(ctx context.Context, state *fsm.State, g *fsm.HostGroup, to *fsm.Site) (plan site.Plan, _ error) {
	found, err := s.inspectStill(ctx, state, g, site.InspectOrder{Settings: true})
	if why := found.NeedsCopy; why != "" { // before the operator stops the source's writes in vain
		return plan, refused("this group cannot catch up (%s): `zeroctl site follow %s` copies it again", why, g.Name)
	}
	if err != nil {
		if own := s.Switches.CheckRole(ctx, g.Name, fsm.KindPromote, fsm.SiteChange{From: to.Epoch, To: to.Epoch + 1}); own != nil {
			return plan, refused("%s; and in this group: %s", words(err), words(own))
		}
		return plan, refused("%s", words(err))
	}
	to.Outside.State = found.State
	plan.Steps = []string{
		"apply the source's writes up to " + position.Brief(found.Position),
		"check again that the source is read-only and has not moved",
		"stop replicating, and open this group",
	}
	plan.Warnings = cautions(found, found.Obstacles...)
	here, err := s.clients(state, g)
	if err != nil {
		return plan, err
	}
	here.takeSettings(&plan, g, found, false)
	off := noteOutsideEvents(to, found)
	s.planEvents(&plan, g, *to, off)
	return plan, nil
}

// cautions adds to some lines all else that an operator must see to at an outside source.
func cautions(found site.Inspection, lines ...string) []string {
	lines = append(lines, found.Warnings...)
	if len(found.Bypass) > 0 {
		lines = append(lines, "these accounts can write to the source despite read_only, and zero cannot stop them: "+strings.Join(found.Bypass, ", "))
	}
	return lines
}

// inspectStill demands that an outside source takes no writes.
func (s *Sites) inspectStill(ctx context.Context, state *fsm.State, g *fsm.HostGroup, order site.InspectOrder) (site.Inspection, error) {
	source, err := s.Source(state, g)
	if err != nil {
		return site.Inspection{}, err
	}
	order.StillMS = stillTime.Milliseconds()
	found, err := s.inspect(ctx, g, source, order)
	switch at := g.Site.Outside.Addresses; {
	case err != nil:
		return found, api.Errorf(api.NotReady, "%s; if the source is lost, add --source-lost", words(uninspected(g, err)))
	case len(found.Refusals) > 0:
		return found, refused("the source %s cannot be checked: %s", at, strings.Join(found.Refusals, "; "))
	case !found.ReadOnly:
		return found, refused("the source %s is writable: %s", at, strings.Join(cautions(found, "run SET GLOBAL read_only=1 there, and set it in its option file too"), "; "))
	case !found.Still:
		return found, refused("the source %s may still take writes despite read_only: %s", at, strings.Join(cautions(found), "; "))
	}
	return found, nil
}

// planLost asks the source in both ways, because its servers may write without their keepers (R50).
func (s *Sites) planLost(ctx context.Context, state *fsm.State, g *fsm.HostGroup, to *fsm.Site) (plan site.Plan, _ error) {
	var keepers reply
	var asking sync.WaitGroup
	if g.Site.Paired() {
		asking.Go(func() { keepers, _ = s.ask(ctx, state, g, question{}) }) // silence is expected
	}
	var found site.Inspection
	var err error
	source, unknown := s.Source(state, g) // restored keepers may lack it
	if unknown == nil {
		found, err = s.inspect(ctx, g, source, site.InspectOrder{})
	}
	asking.Wait()
	switch {
	case keepers.Report.Writable, found.Version != "" && !found.ReadOnly:
		return plan, refused("the source of host group %s answers and is writable, so it is not lost: leave out --source-lost, "+
			"which moves without a loss, or shut the source down", g.Name)
	case err != nil && !has(err, api.NotReady) && !has(err, api.Deadline):
		return plan, uninspected(g, err)
	}
	if silence := min(time.Since(s.recall(g.Name).heard), s.Presence.Age()); g.Site.Yielded && g.Site.Paired() && silence < offerEnded { // R48
		return plan, refused("the other site has the right to write, and may still open during the next %.0f s, even without the link: "+
			"wait, make sure that it has not opened, and repeat the command. If it answers, leave out --source-lost", (offerEnded-silence).Seconds()+0.5)
	}
	to.Move.MayBeLost = s.mayBeLost(g)
	to.Move.Reason = cmp.Or(to.Move.Reason, "the source is lost")
	plan.Steps = []string{"apply what this site has received", "stop replicating, and open this site"}
	plan.Warnings = []string{
		"may be lost: " + to.Move.MayBeLost,
		"zero cannot fence a site that it cannot reach: if the source still runs, its clients go on writing there; switch it off, or keep them away",
	}
	if beat := s.primary(g); beat.Site != nil && !position.OfPrimary(beat.Position, beat.Applied).Covers(position.Read(beat.Site.Received)) {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("%s has not applied all that it has received (%s). If its applier has failed, fix that first; "+
			"otherwise the rest stays unapplied. Its agent then keeps the relay log as %s* in the same directory",
			beat.Address, cmp.Or(beat.Site.Problem, "it reports no error"), site.Unapplied))
	}
	switch {
	case unknown != nil:
		plan.Warnings = append(plan.Warnings, "zero could not check whether the source is writable: "+words(unknown))
	case err != nil:
		s.Env.Log.Info("the source that an operator calls lost cannot be inspected", "group", g.Name, "error", err)
		plan.Warnings = append(plan.Warnings, "no session at the source works, so zero cannot tell whether it is writable")
	}
	if len(found.Refusals) > 0 {
		plan.Warnings = append(plan.Warnings, "something answers at the source's address, and may be writable: "+strings.Join(found.Refusals, "; "))
	}
	if found.Scheduler != "" {
		noteOutsideEvents(to, found)
	}
	if view := s.primary(g).Clients; view != nil {
		s.planEvents(&plan, g, *to, view.Asleep)
	}
	if g.Site.Paired() {
		plan.Steps = append(plan.Steps, "keep calling the other site, and freeze it at the first contact")
		plan.Warnings = append(plan.Warnings, s.Differences(state, g).Lines()...)
	}
	return plan, nil
}

func (s *Sites) mayBeLost(g *fsm.HostGroup) string {
	beat, m := s.primary(g), s.recall(g.Name)
	if g.Site.Role == fsm.SiteFrozen {
		return "all that the other site has written since its promotion at " + position.Brief(g.Site.Extra.Shared)
	}
	own, seen := position.OfPrimary(beat.Position, beat.Applied), position.Read(m.other.Position)
	when := "this site does not know how old that is"
	if report := beat.Site; report != nil {
		seen = seen.Union(position.Read(report.Received)) // a failed applier never gets there
		if report.Seen != nil {
			seen = seen.Union(position.Read(report.Seen.Position))
		}
	}
	if lag := s.progress(g).LagMS; lag != nil {
		complete := s.Env.Now().Add(-beat.Age - time.Duration(*lag)*time.Millisecond)
		when = "this site has all writes from before " + complete.UTC().Format(time.RFC3339)
	}
	text := fmt.Sprintf("the source's writes after %s; %s", cmp.Or(position.Text(own), "its start"), when)
	if lacks := seen.Minus(own); lacks.Err() == nil && !lacks.Empty() {
		text += fmt.Sprintf(", and has not applied at least %d of the source's transactions", lacks.Count())
	}
	return text
}
