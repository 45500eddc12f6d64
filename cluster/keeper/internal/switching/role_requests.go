package switching

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// CheckRole says why a switch of fsm.KindDemote or fsm.KindPromote would be refused now, and changes nothing. change.After may
// still be unknown.
func (sw *Switches) CheckRole(ctx context.Context, group, kind string, change fsm.SiteChange) error {
	if err := sw.Env.Leads(); err != nil {
		return err
	}
	change.After.GTIDPos = cmp.Or(change.After.GTIDPos, "unknown") // no preflight reads it
	state := sw.Env.Store.State()
	s, refusal := state.Preview(roleRequest(state, group, kind, change), sw.Env.Now().UnixNano())
	if refusal != nil {
		return &api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg}
	}
	if out := sw.newDriver(0, s.ID).preflight(ctx, s); out.to != fsm.StateVoting {
		return &api.Error{Code: api.Code(out.Code), Msg: out.Error}
	}
	return nil
}

// StartRole opens such a switch for the person named by, and starts to drive it.
func (sw *Switches) StartRole(ctx context.Context, term uint64, group, kind string, change fsm.SiteChange, by, reason string) (id string, _ error) {
	request := roleRequest(sw.Env.Store.State(), group, kind, change)
	request.RequestedBy, request.Reason = by, reason
	result, err := feature.Refused(sw.Env.Store.ProposeInTerm(ctx, term, fsm.Header{}, request))
	if err != nil {
		return "", err
	}
	id = string(result.Data)
	sw.Env.Log.Info("switch requested", "switch", id, "group", group, "kind", kind, "by", by, "reason", reason)
	sw.startDriver(id)
	return id, nil
}

func roleRequest(state *fsm.State, group, kind string, change fsm.SiteChange) *fsm.RequestSwitch {
	request := &fsm.RequestSwitch{Group: group, Kind: kind, Site: change, ByOperator: true}
	if g := state.Group(group); g != nil {
		request.From, request.To = g.Writable, g.Writable
	}
	return request
}

// sourceLost reports whether s promotes a standby without its source's consent.
func sourceLost(s *fsm.Switch) bool { return s.Kind == fsm.KindPromote && s.Site.MayBeLost != "" }

// severs reports whether s ends the clients' work instead of draining it. No reader may delay a site that replaces a lost one.
func severs(s *fsm.Switch) bool { return failover(s) || sourceLost(s) }

// openInWords says what an open primary is in the group's present role.
func (d *driver) openInWords() string {
	switch d.site.Role {
	case fsm.SiteStandby:
		return "the standby's read-only primary"
	case fsm.SiteFrozen:
		return "the frozen site's read-only primary"
	}
	return "writable"
}
