package sites

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

// The way back from moving in is a demotion. The operator has made the former source a replica of this group, and opens it,
// because zero has no right there to do either. Once it is open, the group is its standby again.

// nearReturn is how far behind the former source may be, because no server takes writes while it catches up.
const nearReturn = 5 * time.Second

// returns reports whether a group has stopped writing for its former source, which has not opened yet.
func returns(g *fsm.HostGroup) bool { return g.Site.Yielded && !g.Site.Paired() }

func (s *Sites) giveBack(ctx context.Context, c *rpc.Request[site.ReturnRequest]) (plan site.Plan, _ error) {
	state, g, err := s.begin(ctx, c.Body.HostGroup)
	if err != nil {
		return plan, err
	}
	defer s.end()
	former, open := g.Site.Outside.Addresses, state.Switch(g.OpenSwitch)
	switch {
	case former == "" || g.Site.Paired():
		return plan, refused("host group %s watches no former source, or has a second site, which `zeroctl site promote` moves to", g.Name)
	case returns(g), open != nil && open.Kind == fsm.KindDemote:
		return site.Plan{Steps: []string{"wait until " + former + " has all writes"}}, nil
	case !g.Site.Writes():
		return plan, nil
	case g.Site.Outside.Extra != "":
		return plan, refused("%s has writes that this group lacks (%s), so its rows differ: load a dump of this group there instead", former, g.Site.Outside.Extra)
	}
	change := fsm.SiteChange{From: g.Site.Epoch, To: g.Site.Epoch + 1, Move: uint64(s.now())}
	if err := s.checkReturn(ctx, state, g); err != nil {
		return plan, err
	}
	if err := s.Switches.CheckRole(ctx, g.Name, fsm.KindDemote, change); err != nil {
		return plan, err
	}
	plan.Steps = []string{
		"end the running transactions, stop the scheduled events, and make this group read-only",
		"wait until " + former + " has all writes",
		"follow that server again, once you have opened it",
	}
	if view := s.primary(g).Clients; view != nil && len(view.Events) > 0 {
		plan.Warnings = []string{"these scheduled events stop here, and the statements that open that server start them there: " + strings.Join(view.Events, ", ")}
	}
	if c.Body.Apply {
		s.remember(g.Name, func(m *memory) { m.returned, m.waits = false, "" })
		_, err = s.Switches.StartRole(ctx, s.Term(), g.Name, fsm.KindDemote, change, "operator "+c.Caller.ID, "return to "+former)
	}
	return plan, err
}

// checkReturn demands a former source that is read-only, and soon has what this group has now.
func (s *Sites) checkReturn(ctx context.Context, state *fsm.State, g *fsm.HostGroup) error {
	former, beat := g.Site.Outside.Addresses, s.primary(g)
	if !beat.Answers() {
		return refused("the primary %s or its agent does not answer: `zeroctl status` says what to do", g.Primary())
	}
	own := position.OfPrimary(beat.Position, beat.Applied)
	for end := time.Now().Add(nearReturn); ; {
		found, err := s.inspectFormer(ctx, state, g)
		switch lacks := formerLacks(found, own); {
		case err != nil:
			return refused("%s", words(err))
		case !found.ReadOnly:
			return refused("%s is writable: run SET GLOBAL read_only = 1 there, until it has all writes", former)
		case lacks.Empty():
			return nil
		case time.Now().After(end) || !wait.Sleep(ctx, 5*lookEvery):
			return refused("%s lacks %s, and has not caught up within %s: make it a replica of a proxy, with an account of `zeroctl user add NAME --read-binlog`%s",
				former, position.Text(lacks), nearReturn, startOfReturn(g))
		}
	}
}

// formerLacks compares writer by writer, because a provider's heartbeats raise the sequence number of a MariaDB domain too.
func formerLacks(found site.Inspection, own gtid.Set) gtid.Set {
	return own.State().Minus(position.State(found.Has))
}

// startOfReturn names where a former source begins to replicate. Its own position will not do on MariaDB, because that has the
// provider's writes since the cut-over, which this group lacks.
func startOfReturn(g *fsm.HostGroup) string {
	if g.Flavor == api.FlavorMySQL {
		return ""
	}
	return fmt.Sprintf(", after SET GLOBAL gtid_strict_mode = 0; SET GLOBAL gtid_slave_pos = '%s' if it has never been one", g.Site.Turn.GTIDPos)
}

// inspectFormer ignores the refusals of following it, because it replicates from this group.
func (s *Sites) inspectFormer(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (site.Inspection, error) {
	source, err := s.Source(state, g)
	if err != nil {
		return site.Inspection{}, err
	}
	var order site.InspectOrder
	if view := s.primary(g).Clients; view != nil {
		order.Enable = view.Events
	}
	found, err := s.inspect(ctx, g, source, order)
	switch {
	case err != nil:
		return found, api.Errorf(api.NotReady, "%s", words(uninspected(g, err)))
	case found.Has == "" && len(found.Refusals) > 0:
		return found, refused("%s cannot be checked: %s", g.Site.Outside.Addresses, strings.Join(found.Refusals, "; "))
	}
	return found, nil
}

// watchReturn says when the former source may open, and then lets the group follow it.
func (s *Sites) watchReturn(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	if !returns(g) || g.Site.Moves() {
		return 2 * lookEvery, nil
	}
	found, err := s.inspectFormer(ctx, state, g)
	lacks := formerLacks(found, position.Read(g.Site.Turn.GTIDPos))
	complete, waits := err == nil && lacks.Empty(), words(err)
	if err == nil && !complete {
		waits = "it lacks " + position.Text(lacks)
	}
	s.remember(g.Name, func(m *memory) { m.returned, m.waits, m.enable = complete, waits, found.Enable })
	if err != nil || found.ReadOnly {
		return 5 * lookEvery, err
	}
	to := g.Site
	to.Yielded = false
	to.Revision++
	return lookEvery, s.change(ctx, g, to, "the former source takes the writes again, and the group follows it")
}

// returning is api.Site.Moving for a group that returns.
func (m memory) returning(g *fsm.HostGroup) string {
	if m.returned {
		return g.Site.Outside.Addresses + " has all writes, and waits for you to stop its replication and open it"
	}
	text := g.Site.Outside.Addresses + " catches up"
	if m.waits != "" {
		text += " (" + m.waits + ")"
	}
	return fmt.Sprintf("%s; if it cannot, `zeroctl site promote %s --source-lost` opens this group again", text, g.Name)
}
