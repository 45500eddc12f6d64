package fsm

import (
	"slices"
	"testing"
)

var turnAt = Position{GTIDPos: "0-1-9", GTIDState: "0-1-9"}

func roleRig(t *testing.T) *rig {
	r := newRig(t)
	r.do(0, &RaiseFeatureLevel{Level: 22})
	r.publish(0, auto("g1", "a:1", "b:1", "c:1"))
	r.members("g1")
	return r
}

func (r *rig) roleRequest(kind string) *RequestSwitch {
	g := r.m.State().Group("g1")
	return &RequestSwitch{
		Group: "g1", From: g.Writable, To: g.Writable, Kind: kind, ByOperator: true,
		Site: SiteChange{From: g.Site.Epoch, To: g.Site.Epoch + 1, After: turnAt},
	}
}

// turn runs a demotion or promotion, whose commit is refused without a position.
func (r *rig) turn(kind string) {
	r.t.Helper()
	r.do(0, r.roleRequest(kind))
	for i, state := range forward[1:] {
		if state != StatePromoting {
			r.advance(0, forward[i], state)
			continue
		}
		r.advance(CodeInvalidSwitch, forward[i], state)
		g := r.m.State().Group("g1")
		r.with(Header{Term: r.term}, &AdvanceSwitch{ID: g.OpenSwitch, Generation: g.Generation, From: forward[i], To: state, Position: turnAt})
	}
}

func TestRoleSwitchKeepsRecordAndCooldown(t *testing.T) {
	r := roleRig(t)
	r.failOver(0, 1, true)
	before := r.m.State().Group("g1")
	r.now = before.LastEnd + 1
	for i, kind := range []string{KindDemote, KindPromote} {
		r.turn(kind)
		g := r.m.State().Group("g1")
		if g.Site.Writes() != (kind == KindPromote) || g.Site.Yielded == g.Site.Writes() || g.Site.Epoch != uint64(i+1) || g.Site.Turn != turnAt {
			t.Errorf("after %s the site is %+v", kind, g.Site)
		}
		if g.LastEnd != before.LastEnd || g.Reign != before.Reign || g.RecordVersion != before.RecordVersion || !slices.Equal(g.Recorded, before.Recorded) {
			t.Errorf("after %s the group is %+v, and was %+v", kind, g, before)
		}
	}
}

func TestRoleSwitchRefusals(t *testing.T) {
	r := roleRig(t)
	r.do(CodeInvalidSwitch, r.roleRequest(KindPromote))
	r.turn(KindDemote)
	for _, test := range []struct {
		code  uint16
		spoil func(*RequestSwitch)
	}{
		{CodeInvalidSwitch, func(c *RequestSwitch) { c.Kind = KindDemote }},
		{CodeInvalidSwitch, func(c *RequestSwitch) { c.Site.After = Position{} }},
		{CodeInvalidSwitch, func(c *RequestSwitch) { c.ByOperator = false }},
		{CodeInvalidSwitch, func(c *RequestSwitch) { c.To = 1 }},
		{CodeStaleGeneration, func(c *RequestSwitch) { c.Site.From = 0 }},
		{CodeStaleGeneration, func(c *RequestSwitch) { c.Site.To = 1 }},
	} {
		request := r.roleRequest(KindPromote)
		test.spoil(request)
		r.do(test.code, request)
	}
	standby := r.m.State().Group("g1").Site
	uncopied := standby
	uncopied.Copy.From = 9
	r.do(0, &ChangeSite{Group: "g1", From: standby, To: uncopied})
	r.do(CodeInvalidSwitch, r.roleRequest(KindPromote))
}

// R48: neither a changed configuration, nor the group's removal and return, opens a standby.
func TestConfigurationKeepsRole(t *testing.T) {
	r := roleRig(t)
	r.turn(KindDemote)
	want := r.m.State().Group("g1").Site
	for _, spec := range []GroupSpec{group("g1", "b:1", "a:1"), group("g2", "x:1"), group("g1", "c:1")} {
		r.publish(0, spec)
		if got := r.m.State().Group("g1").Site; got != want {
			t.Errorf("after %+v the site is %+v", spec, got)
		}
	}
	r.publish(CodeConfigCheck, group("renamed", "c:1"))
}
