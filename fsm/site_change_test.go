package fsm

import (
	"strings"
	"testing"
)

func (r *rig) sited() *HostGroup { return r.m.State().Group("sited") }

func (r *rig) changeSite(code uint16, change func(*Site)) {
	r.t.Helper()
	c := &ChangeSite{Group: "sited", From: r.sited().Site, To: r.sited().Site, Note: "a change"}
	change(&c.To)
	r.do(code, c)
}

// newStandby publishes a group that awaits its first copy.
func (r *rig) newStandby() {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 22})
	}
	r.do(0, &RaiseFeatureLevel{Level: 22})
	r.do(0, &PublishConfig{Cluster: "sited", ConfigID: "1.0.0", Groups: []GroupSpec{group("sited", "sited:1")}})
	r.changeSite(0, func(s *Site) {
		*s = Site{
			Role: SiteStandby, Epoch: 1, Revision: 2, Invited: 3, Reached: SiteAddresses{"k:1", "p:1"}, Copy: SiteCopy{From: 1, Own: true},
			Peer:    SitePeer{Side: 2, Addresses: SiteAddresses{"k:2", "p:2,q:2"}, CA: "proxies", Told: 4},
			Outside: SiteOutside{Addresses: "old:1", User: "u", CA: "ca", State: "0-7-1", Extra: "0-7-2"},
			Move:    SiteMove{ID: 5, Epoch: 1, Until: 6, By: "dba", Reason: "fire", MayBeLost: "0-1-10", Asks: true, Error: "late"},
		}
		s.SetSourceEvents([]string{"shop.a", "shop.b"})
	})
}

func (r *rig) copySource() {
	start := &StartRewind{Group: "sited", Generation: r.sited().Generation, Address: "sited:1", Target: RewindTarget{Copy: "backup", Storage: "/b"}}
	id := string(r.do(0, start).Data)
	for i, to := range rewindPath[1:] {
		r.do(0, &AdvanceRewind{Group: "sited", ID: id, From: rewindPath[i], To: to, Position: "0-1-5"})
	}
}

// runUpTo takes a new switch to a state, and returns the next transition.
func (r *rig) runUpTo(end string, request *RequestSwitch, results AdvanceSwitch) *AdvanceSwitch {
	r.t.Helper()
	results.ID = string(r.do(0, request).Data)
	results.Generation = r.m.State().Switch(results.ID).Generation
	for i, to := range forward[1:] {
		results.From, results.To = forward[i], to
		if results.From == end {
			break
		}
		r.do(0, new(results))
	}
	return &results
}

func (r *rig) turnUpTo(end, kind, mayBeLost string) *AdvanceSwitch {
	r.t.Helper()
	epoch, at := r.sited().Site.Epoch, Position{GTIDPos: "0-1-9", GTIDState: "0-1-9"}
	change := SiteChange{From: epoch, To: epoch + 1, After: at, MayBeLost: mayBeLost, Move: 5}
	return r.runUpTo(end, &RequestSwitch{Group: "sited", Kind: kind, ByOperator: true, Site: change}, AdvanceSwitch{Position: at})
}

// secondSites is the golden log's chapter for feature level 22.
func secondSites(r *rig) {
	r.newStandby()
	r.do(CodeNotReady, &ChangeSite{Group: "sited"})
	r.copySource()
	r.turnUpTo(StateDone, KindPromote, "")
	r.turnUpTo(StateDone, KindDemote, "")
	r.changeSite(0, func(s *Site) {
		s.Role, s.Epoch, s.Yielded, s.Extra = SiteFrozen, 6, false, SiteExtra{Shared: "0-1-8", Saved: true, GTIDs: "0-1-9", File: "a:/f"}
	})
	r.turnUpTo(StateDone, KindPromote, "0-2-9")
	r.do(0, &FreezeGroup{Group: "sited", Epoch: r.m.State().Epoch(), Generation: 99, By: "an agent"})
	r.do(0, &ThawGroup{Group: "sited", FrozenAt: r.sited().FrozenAt, Primary: "sited:1", SiteRole: SiteStandby, SiteEpoch: 8})

	spec := group("far", "far-a:1", "far-b:1", "far-c:1", "far-d:1")
	spec.Settings.Observers = spec.Datasources[2:]
	r.do(0, &PublishConfig{Cluster: "far", ConfigID: "1.0.0", Groups: []GroupSpec{spec}})
	r.runUpTo(StateDone, &RequestSwitch{Group: "far", To: 2, Kind: KindFailover, ByOperator: true, Policy: PolicyAvailable, StandIns: strings.Join(spec.Settings.Observers, ",")},
		AdvanceSwitch{Prepared: []Prepared{{Address: "far-c:1"}, {Address: "far-d:1"}}, MayBeLost: "0-1-9"})
}

// R48
func TestOnlyASwitchMovesTheRightToWrite(t *testing.T) {
	r := newRig(t)
	r.newStandby()
	r.changeSite(CodeInvalidSwitch, func(s *Site) { s.Role = SiteMain })
	r.changeSite(CodeBadRequest, func(s *Site) { s.Epoch-- })
	r.copySource()
	r.changeSite(CodeInvalidSwitch, func(s *Site) { *s = Site{Role: SiteMain, Epoch: 2} })
	r.turnUpTo(StateDone, KindPromote, "")
	r.changeSite(CodeInvalidSwitch, func(s *Site) { s.Role, s.Yielded = SiteStandby, true })
}

// R48, R50
func TestSiteChangeStopsAnOpenPromotion(t *testing.T) {
	for code, change := range map[uint16]func(*Site){
		CodeInvalidSwitch:   func(s *Site) { s.Epoch, s.Yielded = 3, true },
		CodeStaleGeneration: func(s *Site) { s.Epoch, s.Role = 5, SiteFrozen },
	} {
		r := newRig(t)
		r.newStandby()
		r.copySource()
		commit := r.turnUpTo(StateCatchingUp, KindPromote, "")
		r.changeSite(0, change)
		r.do(code, commit)
	}
}
