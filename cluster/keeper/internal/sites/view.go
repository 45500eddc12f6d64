package sites

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// progress is how a standby follows its source. The fields are those of api.Site.
type progress struct {
	Receiving bool   `json:"receiving,omitempty"`
	LagMS     *int64 `json:"lagMs,omitempty"`
	PurgeInS  *int64 `json:"purgeInS,omitempty"`
	Problem   string `json:"problem,omitempty"`
	Broken    bool   `json:"broken,omitempty"`
	Copying   string `json:"copying,omitempty"`
}

func copying(g *fsm.HostGroup) bool {
	return g.Rewind.IsOpen() && g.Rewind.Target.IsCopy() && g.Rewind.State != fsm.RewindFinishing
}

func (s *Sites) progress(g *fsm.HostGroup) progress {
	beat, m := s.primary(g), s.recall(g.Name)
	switch {
	case g.Site.Role == fsm.SiteFrozen:
		return progress{Problem: m.unsaved}
	case copying(g):
		return progress{Copying: g.Rewind.ID}
	case g.AwaitsCopy():
		return progress{Broken: true, Problem: uncopied(g)}
	case !g.Site.Tied():
		return progress{Problem: fmt.Sprintf("a restored standby has no source: `zeroctl site promote %s --source-lost` makes it writable", g.Name)}
	case !beat.Fresh() || beat.Site == nil:
		return progress{}
	}
	p := progress{Receiving: beat.Site.Receiving, Problem: cmp.Or(m.undelivered, beat.Site.Problem), Broken: beat.Site.Broken}
	if seen := beat.Site.Seen; seen != nil && seen.LagMS >= 0 {
		p.LagMS = new(seen.LagMS)
		if seen.KeepsLogsS > 0 {
			p.PurgeInS = new(max(0, seen.KeepsLogsS-seen.LagMS/1000))
		}
	}
	return p
}

func uncopied(g *fsm.HostGroup) string {
	if g.Site.Copy.Diverged {
		return fmt.Sprintf("%s: save what you need, and take the source's data with `zeroctl site follow %s --replace`; "+
			"or stop the source, and keep this group's with `zeroctl site promote %[2]s --source-lost`", diverged, g.Name)
	}
	text := "the standby has no copy of its source"
	if g.Rewind.Target.IsCopy() && g.Rewind.State == fsm.RewindUndone {
		text += " (" + g.Rewind.Error + ")"
	}
	text += fmt.Sprintf(": `zeroctl site follow %s` there makes one", g.Name)
	if g.Site.Copy.Own {
		text += fmt.Sprintf(", and `zeroctl site forget %s` makes it writable on its old data", g.Name)
	}
	return text
}

// View describes a group's source or second site, or returns nil. Only the leader knows the progress.
func (s *Sites) View(state *fsm.State, g *fsm.HostGroup) *api.Site {
	record := g.Site
	if record.Writes() && !record.Paired() && record.Outside.Addresses == "" {
		return nil
	}
	m := s.recall(g.Name)
	v := &api.Site{
		SiteRole: api.SiteRole{Role: record.Role, Epoch: record.Epoch}, Since: display.Time(record.Since),
		Outside: !record.Paired(), Source: sourceOf(g.Name, record).Addresses, Keepers: listed(record.Peer.Addresses.Keepers),
		Moving: s.moving(state, g), MayBeLost: record.MayBeLost, Extra: record.Outside.Extra, ExtraFile: record.Extra.File,
	}
	if v.Returned = returns(g) && m.returned; v.Returned {
		v.OpenWith = slices.Concat([]string{"STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only = 0"}, m.enable, []string{"SET GLOBAL event_scheduler = ON"})
	}
	if record.Role == fsm.SiteFrozen {
		v.Extra = record.Extra.GTIDs
	}
	if !record.Writes() && !offered(g, m.other) {
		v.MoveError = record.Move.Error
	}
	if beat := s.primary(g); record.Paired() {
		v.OtherRole, v.Contact = m.other.Role, m.heard.UTC()
	} else if beat.Site != nil && beat.Site.Seen != nil {
		v.Contact = s.Env.Now().Add(-beat.Age - time.Duration(beat.Site.Seen.AgeMS)*time.Millisecond).UTC()
	}
	p := m.standby()
	if !record.Writes() {
		p = s.progress(g)
	}
	v.Receiving, v.LagMS, v.PurgeInS, v.Broken, v.Copying = p.Receiving, p.LagMS, p.PurgeInS, p.Broken, p.Copying
	v.Problem = p.Problem
	if min(time.Since(m.answered), s.Presence.Age()) > silentAfter {
		v.Problem = cmp.Or(p.Problem, m.silence)
	}
	return v
}

// standby returns what the other site has reported. A silent standby is taken to have received nothing since.
func (m memory) standby() progress {
	last, age := m.other.Standby, time.Since(m.heard)
	if age <= silentAfter {
		return last
	}
	var p progress
	if last.LagMS != nil {
		p.LagMS = new(*last.LagMS + age.Milliseconds())
	}
	if last.PurgeInS != nil {
		p.PurgeInS = new(max(0, *last.PurgeInS-int64(age.Seconds())))
	}
	return p
}

// offered reports whether the other site has yielded the right to write, and this one has not taken it yet.
func offered(g *fsm.HostGroup, other report) bool {
	return g.Site.Role == fsm.SiteStandby && other.Yielded && other.Epoch > g.Site.Epoch
}

func (s *Sites) moving(state *fsm.State, g *fsm.HostGroup) string {
	m := s.recall(g.Name)
	switch open := state.Switch(g.OpenSwitch); {
	case open != nil && open.ChangesRole():
		return fmt.Sprintf("switch %s (%s) is %s", open.ID, open.Kind, open.State)
	case returns(g) && !g.Site.Moves():
		return m.returning(g)
	case offered(g, m.other) && m.waits != "":
		return fmt.Sprintf("no site is writable, and the promotion is tried again (%s); `zeroctl site promote %s` at the other site opens that one", m.waits, g.Name)
	case offered(g, m.other):
		return "the other site has stopped writing"
	case g.Site.Moves() && g.Site.Move.Asks && m.silence != "":
		return fmt.Sprintf("%s; if that site is lost, run `zeroctl site promote %s --source-lost`", m.silence, g.Name)
	case g.Site.Moves() && g.Site.Move.Asks:
		return "the other site is asked for the right to write"
	case g.Site.Moves():
		return cmp.Or(m.waits, "the promotion begins")
	case g.Site.Yielded && m.silence != "":
		return fmt.Sprintf("the other site has the right to write, and has not reported its promotion (%s); "+
			"if it is lost, run `zeroctl site promote %s --source-lost` here", m.silence, g.Name)
	case g.Site.Yielded:
		return "the other site has the right to write, and has not reported its promotion"
	}
	return ""
}

// OtherHas returns the position that the other site last reported to this leader, or "".
func (s *Sites) OtherHas(_ *fsm.State, g *fsm.HostGroup) (position string, exists bool) {
	return s.recall(g.Name).other.Position, g.Site.Paired()
}
