package groups

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/agents"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// groupDetailText shows a group's switch state, settings, proxies and agents.
func groupDetailText(t *text.Writer, g *api.Group) {
	d := g.Detail
	if d == nil {
		return
	}
	t.Title("WHAT MAY SWITCH IT")
	s := d.Settings
	byItself := "yes"
	if why := RefusesFailover(g); len(why) > 0 {
		byItself = "no: " + strings.Join(why, "; ")
	} else if len(d.Vetoes) > 0 {
		byItself = "yes, unless a hook vetoes it: " + strings.Join(d.Vetoes, ", ")
	}
	t.Fields("automatic failover", byItself, "paused for the cluster", describe.Hold(g.Brake), "paused for the group", describe.Hold(g.Maintenance), "cooldown left", cooldownText(g.CooldownLeftMS))
	for _, one := range []struct {
		title string
		s     *api.Switch
	}{{"OPEN SWITCH", d.Open}, {"LAST SWITCH", d.Last}} {
		if one.s == nil {
			continue
		}
		t.Title(one.title)
		t.Marked(switches.StateCell(one.s).Style, "%s: %s", one.s.ID, switches.Verdict(one.s))
		t.Fields("requested by", one.s.RequestedBy, "reason", one.s.Reason, "started", text.Clock(switches.StartOf(one.s)), "acknowledged", switches.AckText(one.s))
	}
	if r := d.Refused; r != nil {
		t.Title("LAST REFUSED")
		t.Fields("at", text.Clock(r.Time), "asked by", r.By, "because", r.Reason, "refused", fmt.Sprintf("%s (%d)", r.Error, int32(r.Code)), "failovers refused since the primary is gone", text.Count(r.Failovers))
	}
	t.Title("SETTINGS")
	settingsText(t, s)
	if len(d.Proxies) > 0 {
		t.Title("PROXIES")
		proxies.Table(t, d.Proxies)
	}
	if len(d.Agents) > 0 {
		t.Title("AGENTS")
		agents.Table(t, d.Agents)
	}
}

// RefusesFailover lists every current reason to refuse an automatic failover.
func RefusesFailover(g *api.Group) []string {
	var why []string
	say := func(is bool, text string) {
		if is {
			why = append(why, text)
		}
	}
	say(!g.Detail.Settings.EnableSwitch, "enable_switch is false")
	say(!g.Detail.Settings.AutoFailover, "auto_failover is false")
	say(g.Frozen != "", "it is frozen, "+g.Frozen)
	say(g.Brake != nil, "automatic failover is paused, "+describe.Hold(g.Brake))
	say(g.Maintenance != nil, "automatic failover of the group is paused, "+describe.Hold(g.Maintenance))
	switch a := g.AckPending; {
	case a == nil:
	case !a.LimitedUntil.IsZero():
		say(true, "it has reached failovers_per_hour, until "+text.Clock(a.LimitedUntil))
	case a.ArmsItself:
		say(true, fmt.Sprintf("it arms itself when all servers are back after %s, or at %s", a.Switch, text.Clock(a.Until)))
	default:
		say(true, fmt.Sprintf("%s is not acknowledged (zeroctl switch ack %s), until %s", a.Switch, a.Switch, text.Clock(a.Until)))
	}
	planned := g.Detail.Last != nil && g.Detail.Last.Kind == api.KindPlanned // its cooldown delays no failover
	say(g.CooldownLeftMS > 0 && !planned, "the cooldown of the last switch ends in "+view.Millis(float64(g.CooldownLeftMS)))
	return append(why, g.Detail.Obstacles...)
}

func cooldownText(ms int64) string {
	if ms <= 0 {
		return "none"
	}
	return view.Millis(float64(ms))
}
