package ctl

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

func onOff(word string) (bool, error) {
	switch word {
	case "on":
		return true, nil
	case "off":
		return false, nil
	}
	return false, usage("%q: want on or off", word)
}

func (a *app) groupMaintenanceCommand() *cobra.Command {
	var why string
	var length time.Duration
	cmd := &cobra.Command{
		Use: "maintenance NAME on|off [--reason TEXT] [--for DURATION]", Short: "Pause automatic failover of a host group", Args: cobra.ExactArgs(2),
		Long: `During maintenance the keepers start no automatic failover of the group and refuse the
proxies' switch requests. An operator can still switch; the switch record then notes the
maintenance. Maintenance ends after --for, or with "off".`,
		Example: "  zeroctl group maintenance orders on --reason \"new disks in db1\" --for 2h\n  zeroctl group maintenance orders off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[1])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return usage("--reason is empty: say why; other operators will read it")
			case length < 0 || !on && length != 0:
				return usage("--for goes with on, and is above 0")
			}
			request := api.GroupMaintenanceRequest{HostGroup: args[0], On: on, Reason: why, ForMS: length.Milliseconds()}
			if err := a.write(cmd.Context(), 0, api.GroupMaintenance, request, nil); err != nil {
				return err
			}
			said := "is in maintenance until it is taken off"
			if length > 0 {
				said = "is in maintenance for " + length.String()
			}
			if !on {
				said = "is not in maintenance any more"
			}
			return a.done("group", args[0], said)
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	cmd.Flags().DurationVar(&length, "for", 0, "length of the maintenance (default: until turned off)")
	a.completeArg(cmd, a.groupNames)
	return cmd
}

func (a *app) brakeCommand() *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "brake on|off [--reason TEXT]", Short: "Pause automatic failover in the whole cluster", Args: cobra.ExactArgs(1),
		Long: `With "on", the keepers start no automatic failover and refuse the proxies'
switch requests. An operator can still switch. "zeroctl status" shows the pause first
and exits with 5.`,
		Example: "  zeroctl brake on --reason \"network maintenance\"\n  zeroctl brake off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[0])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return usage("--reason is empty: say why; other operators will read it")
			}
			if err := a.write(cmd.Context(), 0, api.BrakeSet, api.BrakeRequest{On: on, Reason: why}, nil); err != nil {
				return err
			}
			if on {
				return a.done("brake", "on:", "nothing is switched by itself")
			}
			return a.done("brake", "off:", "host groups are switched by their rules again")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	return cmd
}

func (a *app) switchAckCommand() *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "ack ID [--reason TEXT]", Short: "Acknowledge a switch and allow the next automatic failover", Args: cobra.ExactArgs(1),
		Long: `An automatic failover blocks the host group's next automatic failover until an operator
acknowledges it. The block also ends after auto_ack_after (default 1h). The switch
record names the operator.`,
		Example: "  zeroctl switch ack orders-7 --reason \"power supply of db1, replaced\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.write(cmd.Context(), 0, api.SwitchAck, api.SwitchRef{ID: args[0], Reason: why}, nil); err != nil {
				return err
			}
			return a.done("switch", args[0], "is acknowledged")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "cause of the failover, for the record")
	a.completeArg(cmd, a.switchIDs)
	return cmd
}

// holdText describes a brake or maintenance: operator, period and reason.
func holdText(h *api.Hold) string {
	if h == nil {
		return ""
	}
	end := "until it is taken off"
	if h.Until != nil {
		end = "until " + clock(*h.Until)
	}
	return fmt.Sprintf("by %s since %s, %s: %s", h.By, clock(h.Since), end, h.Reason)
}

// groupDetailText shows a group's switch state, settings, proxies and agents.
func groupDetailText(t *text, g *api.Group) {
	d := g.Detail
	if d == nil {
		return
	}
	t.Title("WHAT MAY SWITCH IT")
	s := d.Settings
	byItself := "yes"
	if why := refusesFailover(g); len(why) > 0 {
		byItself = "no: " + strings.Join(why, "; ")
	} else if len(d.Vetoes) > 0 {
		byItself = "yes, unless a hook vetoes it: " + strings.Join(d.Vetoes, ", ")
	}
	t.Fields("automatic failover", byItself, "brake", holdText(g.Brake), "maintenance", holdText(g.Maintenance), "cooldown left", cooldownText(g.CooldownLeftMS))
	for _, one := range []struct {
		title string
		s     *api.Switch
	}{{"OPEN SWITCH", d.Open}, {"LAST SWITCH", d.Last}} {
		if one.s == nil {
			continue
		}
		t.Title(one.title)
		t.Marked(stateCell(one.s).style, "%s: %s", one.s.ID, verdict(one.s))
		t.Fields("requested by", one.s.RequestedBy, "reason", one.s.Reason, "started", clock(startOf(one.s)), "acknowledged", ackText(one.s))
	}
	if r := d.Refused; r != nil {
		t.Title("LAST REFUSED")
		t.Fields("at", clock(r.Time), "asked by", r.By, "because", r.Reason, "refused", fmt.Sprintf("%s (%d)", r.Error, int32(r.Code)), "failovers refused since the primary is gone", countText(r.Failovers))
	}
	t.Title("SETTINGS")
	settingsText(t, s)
	if len(d.Proxies) > 0 {
		t.Title("PROXIES")
		proxyTable(t, d.Proxies)
	}
	if len(d.Agents) > 0 {
		t.Title("AGENTS")
		agentTable(t, d.Agents)
	}
}

// refusesFailover lists every current reason to refuse an automatic failover.
func refusesFailover(g *api.Group) []string {
	var why []string
	say := func(is bool, text string) {
		if is {
			why = append(why, text)
		}
	}
	say(!g.Detail.Settings.EnableSwitch, "enable_switch is false")
	say(!g.Detail.Settings.AutoFailover, "auto_failover is false")
	say(g.Frozen != "", "it is frozen, "+g.Frozen)
	say(g.Brake != nil, "automatic failover is paused, "+holdText(g.Brake))
	say(g.Maintenance != nil, "it is in maintenance, "+holdText(g.Maintenance))
	if a := g.AckPending; a != nil {
		say(true, fmt.Sprintf("%s is not acknowledged (zeroctl switch ack %s), until %s", a.Switch, a.Switch, clock(a.Until)))
	}
	planned := g.Detail.Last != nil && g.Detail.Last.Kind == api.KindPlanned // its cooldown delays no failover
	say(g.CooldownLeftMS > 0 && !planned, "the cooldown of the last switch ends in "+view.Millis(float64(g.CooldownLeftMS)))
	return append(why, g.Detail.Obstacles...)
}

func countText(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

func cooldownText(ms int64) string {
	if ms <= 0 {
		return "none"
	}
	return view.Millis(float64(ms))
}
