package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

func (s *Sites) follow(ctx context.Context, c *rpc.Request[site.FollowRequest]) (plan site.Plan, _ error) {
	state, g, err := s.begin(ctx, c.Body.HostGroup)
	if err != nil {
		return plan, err
	}
	defer s.end()
	f := &following{Sites: s, FollowRequest: c.Body, state: state, g: g, to: g.Site}
	f.to.Reached, err = reachedAt(g.Site.Reached, f.Reached)
	switch {
	case err != nil:
		return plan, err
	case g.Site.Paired() && !f.namesSource() && f.to.Reached != g.Site.Reached:
		plan.Steps = []string{"tell the other site the new addresses of this one"}
		if f.Apply {
			err = s.change(ctx, g, f.to, plan.Steps[0])
		}
		return plan, err
	case g.Site.Moves():
		return plan, refused("host group %s is being promoted: see `zeroctl site show %[1]s`", g.Name)
	}
	if err := s.checkFleet(state, g); err != nil {
		return plan, err
	}
	if err := f.findSource(ctx); err != nil {
		return plan, err
	}
	if f.here, err = s.clients(state, g); err != nil {
		return plan, err
	}
	if plan, err = f.replicate(ctx, c.Caller.ID); err != nil {
		return plan, err
	}
	d := f.here.differences(f.main, false)
	if len(plan.Steps) > 0 { // the plan or the copy changes some, such as the time zone tables
		d.Settings = nil
	}
	f.here.takeUsers(&plan, d)
	return plan, nil
}

// replicate plans the keepers' part of the request, and with Apply begins it.
func (f *following) replicate(ctx context.Context, by string) (plan site.Plan, err error) {
	s, state, g := f.Sites, f.state, f.g
	if s.Copies.LostCopy(state, g) && !f.changesSource() {
		f.Copy = cmp.Or(f.Copy, site.Copy{By: g.Rewind.Target.Copy, Storage: g.Rewind.Target.Storage})
		plan.Steps = []string{"copy again by " + f.Copy.By + " to another server, because the only one with the copy is lost"}
		if f.Apply {
			plan.Rewind, err = s.Copies.StartCopy(ctx, s.Term(), g.Name, f.Copy, by)
		}
		return plan, err
	}
	if copying(g) {
		if f.changesSource() {
			return plan, refused("copy %s from the former source is running: end it first with `zeroctl backup rewind %s --abort REASON`", g.Rewind.ID, g.Name)
		}
		return site.Plan{Steps: []string{"wait for the running copy"}, Rewind: g.Rewind.ID}, nil
	}
	plan, copies, err := f.plan(ctx)
	works := len(plan.Steps) > 0 // the caller gives the settings
	if err == nil {
		f.here.takeSettings(&plan, g, f.found, copies && g.Site.Writes())
	}
	if len(plan.Obstacles) > 0 && (f.Apply || !f.Lists) {
		return site.Plan{}, refused("host group %s cannot follow %s: %s", g.Name, joined(f.source.Addresses), strings.Join(plan.Obstacles, "; "))
	}
	if err != nil || !f.Apply || !works {
		return plan, err
	}
	if err := f.record(ctx); err != nil || !copies {
		return plan, err
	}
	plan.Rewind, err = s.Copies.StartCopy(ctx, s.Term(), g.Name, f.Copy, by)
	return plan, err
}

func (f *following) namesSource() bool { return f.Invitation != nil || f.Outside != nil }

func (f *following) changesSource() bool {
	old, err := f.Source(f.state, f.g)
	return err != nil || f.guest != nil || old.Password != f.source.Password || old.Digest() != f.source.Digest()
}

// plan inspects the source, and completes the new record.
func (f *following) plan(ctx context.Context) (plan site.Plan, copies bool, _ error) {
	g, from := f.g, joined(f.source.Addresses)
	if err := f.checkPrimary(); err != nil {
		return plan, false, err
	}
	found, err := f.inspect(ctx, g, f.source, f.inspection())
	f.found = found
	switch {
	case err != nil:
		return plan, false, uninspected(g, err)
	case len(found.ServerIDs) > 0 && slices.Contains(serverIDs(f.state, g), found.ServerIDs[0]):
		return plan, false, refused("the server at %s has the id %s, like one of host group %s: a group cannot follow itself, so check the address; "+
			"if that is another server, change server_id here", from, found.ServerIDs[0], g.Name)
	case len(found.Refusals) > 0:
		return site.Plan{Obstacles: slices.Concat(found.Refusals, found.Obstacles), Warnings: found.Warnings}, true, nil
	}
	plan.Warnings = found.Warnings
	if !f.source.Outside && f.source.CA == "" {
		plan.Warnings = append(plan.Warnings, "the other site's proxies cannot be verified, because one does not know the CA of its --tls-cert: "+
			"append the CA's own certificate to that file")
	}
	if g.Site.Role != fsm.SiteStandby {
		plan.Steps = append(plan.Steps, fmt.Sprintf("make host group %s a standby, which serves reads and refuses writes", g.Name))
	}
	why := f.needsCopy(found)
	if why == "" {
		plan.Warnings = append(plan.Warnings, found.Obstacles...)
	} else {
		plan.Obstacles = found.Obstacles
		if err := f.planCopy(ctx, found, why); len(plan.Obstacles) > 0 && has(err, api.Conflict) {
			plan.Obstacles = append(plan.Obstacles, words(err))
		} else if err != nil {
			return site.Plan{}, false, err
		}
		plan.Steps = append(plan.Steps, fmt.Sprintf("replace its data with a copy by %s (%s)", f.Copy.By, why))
		if len(found.Databases) > 0 {
			plan.Warnings = append(plan.Warnings, "the copy replaces these databases: "+strings.Join(found.Databases, ", "))
		}
	}
	if extra := g.Site.Extra; g.Site.Role == fsm.SiteFrozen && extra.GTIDs != "" {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("clients may have got an OK for %s, which the main site lacks: these writes stay in %s", extra.GTIDs, extra.File))
	}
	// An interrupted request may have stored a password that no agent has.
	if len(plan.Steps) > 0 || f.changesSource() || f.to != g.Site || f.Outside != nil && !f.progress(g).Receiving {
		plan.Steps = append(plan.Steps, "replicate from "+from)
	}
	if f.source.Outside {
		f.to.Outside.State = found.State
		warnOfEvents(&plan, noteOutsideEvents(&f.to, found))
	}
	warnOfEvents(&plan, without(f.other.Idle, f.to.SourceEvents()))
	if running := slices.Concat(f.to.SourceEvents(), without(f.other.Events, f.other.Idle)); len(running) > 0 && why != "" {
		plan.Steps = append(plan.Steps, "keep these scheduled events off until a promotion starts them here: "+strings.Join(sorted(running), ", "))
	}
	if view := f.primary(g).Clients; g.Site.Writes() && view != nil && len(view.Events) > 0 {
		plan.Warnings = append(plan.Warnings, "this group's own scheduled events stop: "+strings.Join(view.Events, ", "))
	}
	return plan, why != "", nil
}

func (f *following) copyBy() string {
	if f.source.Outside || f.other.Indirect {
		return cmp.Or(f.Copy.By, site.ByDump)
	}
	return cmp.Or(f.Copy.By, site.ByClone)
}

// inspection surveys the source for a plan. The copy checks again what it depends on, so Apply spares the source that work.
func (f *following) inspection() site.InspectOrder {
	order := site.InspectOrder{Settings: true}
	if !f.Apply {
		_, proxies := addresses(f.state, f.g, fsm.SiteAddresses{})
		order.Survey = &site.Survey{Dump: f.copyBy() == site.ByDump, Proxies: proxies, ClientAddress: f.here.Addresses}
	}
	return order
}

// checkPrimary waits until a group's data can neither be lost unseen (R50), nor follow a former source.
func (f *following) checkPrimary() error {
	g, beat, unsaved := f.g, f.primary(f.g), f.recall(f.g.Name).unsaved
	switch saves := g.Site.Role == fsm.SiteFrozen && !g.Site.Extra.Saved; {
	case !beat.Answers() || beat.Site == nil:
		return refused("the primary %s or its agent does not answer: `zeroctl status` says what to do", g.Primary())
	case saves && unsaved == "":
		return api.Errorf(api.NotReady, "%s is still saving the writes that the other site lacks: try again", beat.Address)
	case saves && !f.Replace:
		return refused("the writes that the other site lacks are not saved (%s): fix that, or save them yourself and add --replace", unsaved)
	case g.Site.Role != fsm.SiteStandby && beat.Site.Source != "":
		return api.Errorf(api.NotReady, "the agent of %s still has the former source: try again", beat.Address)
	}
	return nil
}

// needsCopy says why the group's data cannot stay, or returns "".
func (f *following) needsCopy(found site.Inspection) string {
	own := f.progress(f.g)
	switch {
	case f.g.Site.Role == fsm.SiteFrozen && f.g.Site.Extra.GTIDs != "":
		return "it has writes that the main site lacks"
	case f.g.Site.Copy.Diverged:
		return diverged
	case f.g.AwaitsCopy():
		return "the last copy was not completed"
	case found.NeedsCopy != "":
		return found.NeedsCopy
	case f.namesSource() || f.changesSource(): // which may be the remedy of a broken standby
		return ""
	case own.Broken:
		return cmp.Or(own.Problem, "its replication is broken")
	case f.Replace:
		return "--replace asks for one"
	}
	return ""
}

func (f *following) planCopy(ctx context.Context, found site.Inspection, why string) error {
	g := f.g
	f.Copy.By = f.copyBy()
	switch {
	case f.source.Outside && f.Copy.By != site.ByDump:
		return api.Errorf(api.BadRequest, "an outside source gives only SQL: copy it by dump")
	case g.Site.Copy.Diverged && !f.Replace: // R50
		return refused("%s", uncopied(g))
	case f.Replace || g.AwaitsCopy() || len(found.Databases) == 0:
	case f.namesSource():
		return refused("host group %s needs a copy (%s), which would replace its tables in %s: add --replace if they may go", g.Name, why, strings.Join(found.Databases, ", "))
	case found.Extra != "" && (g.Site.Role != fsm.SiteFrozen || g.Site.Extra.GTIDs == ""): // R50
		return refused("host group %s has the transactions %s, which its source lacks: save what you need of them, and add --replace", g.Name, position.Brief(found.Extra))
	}
	if !g.AwaitsCopy() || g.Site.Copy.Diverged {
		f.to.Copy = fsm.SiteCopy{From: g.Generation + 1, Own: g.Site.Writes()}
	}
	return f.Copies.CheckCopy(ctx, f.state, g, f.Copy)
}

// record makes the group a standby. The secrets come first, so that the record never lacks them.
func (f *following) record(ctx context.Context) error {
	if f.guest != nil {
		if err := f.join(ctx); err != nil {
			return err
		}
	}
	name, readers := site.PasswordSecret(f.g.Name), f.g.Cluster
	if f.source.Outside {
		name, readers = sitekey.OutsideSecret(f.g.Name), ""
	}
	if err := f.keep(ctx, name, readers, f.source.Password); err != nil {
		return err
	}
	f.to.Role, f.to.Invited, f.to.Move, f.to.MayBeLost = fsm.SiteStandby, 0, fsm.SiteMove{}, ""
	f.to.Extra = fsm.SiteExtra{File: f.to.Extra.File}
	f.to.Revision++
	f.to.Yielded = f.to.Yielded && f.to.Paired()
	return f.change(ctx, f.g, f.to, "the group follows "+joined(f.source.Addresses))
}
