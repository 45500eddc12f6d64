package sites

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

func (s *Sites) forget(ctx context.Context, c *rpc.Request[site.ForgetRequest]) (site.Plan, error) {
	state, g, err := s.begin(ctx, c.Body.HostGroup)
	if err != nil {
		return site.Plan{}, err
	}
	defer s.end()
	to, plan, err := planForget(g)
	if err != nil || !c.Body.Apply {
		return plan, err
	}
	if len(plan.Steps) > 0 {
		if err := s.change(ctx, g, to, plan.Steps[0]); err != nil {
			return plan, err
		}
	}
	unused := []string{sitekey.OutsideSecret(g.Name)}
	if !to.Tied() {
		unused = append(unused, sitekey.KeySecret(g.Name), sitekey.TokenSecret(g.Name))
		s.remember(g.Name, func(m *memory) { *m = memory{} })
	}
	for _, name := range unused {
		if err == nil && fsm.SecretNamed(state, name) != nil {
			err = propose.Report(ctx, s.Env, &fsm.DeleteSecret{Name: name})
		}
	}
	return plan, err
}

// planForget ends one tie. Of two, the former outside source goes first, so that ending its alarm does not cost the standby.
func planForget(g *fsm.HostGroup) (to fsm.Site, plan site.Plan, _ error) {
	old := g.Site
	to = fsm.Site{Role: fsm.SiteMain, Epoch: old.Epoch, Since: old.Since, Revision: old.Revision + 1, Events: old.Events}
	switch {
	case !old.Tied():
		return old, plan, nil
	case old.Outside.Addresses != "" && (old.Writes() || old.Paired()):
		if old.Paired() {
			to = old
			to.Outside = fsm.SiteOutside{}
			plan.Warnings = []string{"the second site stays: the same command once more at the main site forgets that too"}
		}
		plan.Steps = []string{"stop watching the former source " + old.Outside.Addresses}
	case old.Writes() && old.Paired():
		plan.Steps = []string{"forget the other site at " + old.Peer.Addresses.Keepers}
		plan.Warnings = []string{"neither site can freeze the other any more: if the other site is writable or comes back so, keep clients away from it"}
	case old.Writes():
		plan.Steps = []string{"withdraw the invitation"}
	case !g.AwaitsCopy() || !old.Copy.Own:
		return old, plan, refused("host group %s has the role %s, and only a promotion makes it writable: run `zeroctl site promote %[1]s` first, "+
			"or `zeroctl site forget %[1]s` at the main site", g.Name, old.Role)
	case g.Rewind.IsOpen():
		return old, plan, refused("copy %s is running: end it first with `zeroctl backup rewind %s --abort REASON`", g.Rewind.ID, g.Name)
	default:
		to.Events, to.Epoch = "", old.Epoch+1
		plan.Steps = []string{"forget the source, and make the group writable on the data that it had before"}
		if old.Paired() {
			plan.Warnings = []string{fmt.Sprintf("run `zeroctl site forget %s` at the main site too", g.Name)}
		}
	}
	return to, plan, nil
}
