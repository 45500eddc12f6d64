package notify

import (
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// headed puts the group's state before a message's title, and adds what the application sees and may have lost since a time.
func (u update) headed(g grade, m receiver.Message, since int64) receiver.Message {
	title := u.titled(u.group.Name) + ": " + grades[g].words
	if g < unknown && gradeOf(u.row) >= unknown && u.group.Site.Writes() {
		title += ", takes writes again"
	}
	if m.Title != "" {
		title += ", " + m.Title
	}
	losses := u.losses(since)
	if len(losses) > 0 {
		title += ", writes may be lost"
	}
	m.Title, m.Application = title, slices.Concat(u.application(u.group.Name), losses, m.Application)
	return m
}

// losses names the acknowledged writes that may have been lost since a time, or since the thread's open incident began.
func (u update) losses(since int64) (lines []string) {
	if !u.group.Site.Writes() {
		return nil
	}
	if open := u.thread.open(); len(open) > 0 {
		since = min(since, open[0].Since)
	}
	const lost = "ACKNOWLEDGED WRITES MAY BE LOST: "
	names := display.Servers(u.state)
	for _, s := range slices.Backward(u.failoversSince(since)) {
		if s.Committed() && s.MayBeLost != "" {
			lines = append(lines, fmt.Sprintf("%s%s (failover %s)", lost, names.In(s.MayBeLost), s.ID))
		}
	}
	if loss := u.group.Loss; loss.What != "" && loss.Since >= since {
		lines = append(lines, lost+names.In(loss.What))
	}
	return lines
}

// ofState is the message about a state. The first trouble is named as its cause.
func (u update) ofState(g grade, list []trouble, since int64) receiver.Message {
	m := receiver.Message{Do: []string{"`zeroctl status` shows the present state."}}
	switch why := u.is.writes.Why; {
	case len(list) > 0 && (g < unknown || list[0].level == urgent || list[0].StopsWrites): // a mere warning explains no outage
		m = u.describe(list[0], list[1:]...)
	case why != "":
		m.Title, m.Happened = why, []string{fmt.Sprintf("Host group %s: %s.", u.group.Name, why)}
		m.Happened = append(m.Happened, u.also(causes(list))...)
	default:
		m.Happened = []string{"No cause is left. Another message follows when the keepers are sure that the host group is well."}
	}
	if g < unknown {
		m.Happened = append(m.Happened, u.cameBack(since)...)
	}
	return u.headed(g, m, since)
}

// cameBack explains a failover that was rolled back because it was no longer needed.
func (u update) cameBack(since int64) []string {
	s := u.state.Switch(u.group.LastSwitch)
	if s == nil || api.Code(s.Code) != api.PrimaryAlive || !slices.Contains(u.failoversSince(since), s) {
		return nil
	}
	return []string{fmt.Sprintf("%s was back before a replica had taken over, and stays the primary.", display.Servers(u.state).Of(s.FromAddress))}
}

func (u update) ofFailover(g grade, f failover, shown api.Switch, since int64) receiver.Message {
	names := display.Servers(u.state)
	from, to := names.Of(f.FromAddress), names.Of(f.ToAddress)
	m := receiver.Message{
		Title: fmt.Sprintf("failover from %s to %s", from, to),
		Happened: []string{
			fmt.Sprintf("The primary %s of host group %s has failed, and %s has taken over.", from, f.Group, to),
			"The reason: " + names.In(f.Reason),
		},
		Do: []string{
			fmt.Sprintf("Start %s if it stays down. Another message follows when it is a replica again.", from),
			fmt.Sprintf("`zeroctl agent log %s` shows why it stopped, and `zeroctl switch show %s` shows the failover.", from, f.ID),
		},
	}
	found := causes(u.is.worstFirst())
	m.Happened = append(m.Happened, u.also(slices.DeleteFunc(found, isOpenSwitch))...)
	if g < unknown && u.group.Site.Writes() && shown.OutageMS > 0 {
		about := "about"
		if shown.OutageAtLeast {
			about = "at least"
		}
		m.Application = append(m.Application, fmt.Sprintf("Writes were interrupted for %s %.1f s.", about, shown.OutageMS/1000))
	}
	switch {
	case u.isStandby(f.Group):
		m.Application = append(m.Application, "The new primary fetches what it lacks from the source.")
	case f.Policy == fsm.PolicyLossless && len(u.losses(since)) == 0:
		m.Application = append(m.Application, "No acknowledged write was lost.")
	}
	for _, kind := range []finding.Kind{finding.FailoverUnreviewed, finding.FailoverLimited} {
		if block := u.about(kind, f.Group); block != "" {
			m.Do = append(m.Do, names.In(block))
		}
	}
	return u.headed(g, m, since)
}

func isOpenSwitch(f api.Finding) bool { return f.Kind == string(finding.SwitchOpen) }

func (u update) ofRecovery(row fsm.Incident) receiver.Message {
	m := u.ofEnd(row)
	m.Title, m.Application = "", nil
	m.Happened = append(m.Happened, u.cameBack(row.Since)...)
	if len(u.losses(row.Since)) > 0 {
		m.Do = []string{"Check the application's last writes. `zeroctl status` shows what may be lost."}
	}
	return u.headed(well, m, row.Since)
}
