package health

import (
	"cmp"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

var (
	metricProven       = groupMetric("zero_keeper_group_restore_proven_timestamp_seconds", "The newest moment that a restore test has restored; 0 before the first. Only with restore tests.")
	metricDrillFailed  = groupMetric("zero_keeper_group_drill_failed", "1 when the host group's last restore test failed. Only with restore tests.")
	metricDrillOverdue = groupMetric("zero_keeper_group_drill_overdue", "1 while two scheduled restore tests are missing, or no agent can run one. Only with restore tests.")
	metricArchiveGap   = groupMetric("zero_keeper_group_archive_gap", "1 while a restore from the newest full backup would stop at a gap.")
)

// drills joins the agents' reports. The newest result counts, and Unable is set only if no agent can drill.
func (r *Reporter) drills(g *fsm.HostGroup) (newest api.Drills) {
	var obstacles []string
	var unscheduled api.Drills
	able := false
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		d := beat.Archive.Drills
		if beat.Fresh() && !d.Scheduled && d.EndedMS > unscheduled.EndedMS {
			unscheduled = d
		}
		if !beat.Fresh() || !d.Scheduled {
			continue
		}
		if !newest.Scheduled || d.EndedMS > newest.EndedMS || d.EndedMS == newest.EndedMS && d.OverdueMS > newest.OverdueMS {
			newest = d
		}
		able, obstacles = able || d.Unable == "", append(obstacles, address+": "+d.Unable)
	}
	if !newest.Scheduled && unscheduled.Error != "" { // a failure outlasts its schedule
		return unscheduled
	}
	newest.Unable = ""
	if !able {
		newest.Unable = strings.Join(obstacles, "; ")
	}
	return newest
}

// checkDrills reports what the scheduled drills have proved, and what they have not.
func (r *Reporter) checkDrills(g *fsm.HostGroup, out *report) {
	d := r.drills(g)
	stamp := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	if d.Error != "" {
		f := finding.DrillFailed.About(g.Name, "the backups of host group %s failed the restore test on %s at %s: %s", g.Name, d.Server, stamp(d.EndedMS), d.Error)
		if !d.Scheduled {
			f = f.Advise("Fix the cause, turn the restore tests on again, and take a full backup.")
			if policy := r.Presence.Agent(g.Primary()).Archive.Policy; policy == "" || policy == api.NoBackupPolicy {
				f.Severity = api.SeverityNote // status keeps its exit code for agents with flags alone
			}
		}
		out.add(f)
	}
	switch {
	case d.Unable != "":
		out.add(finding.DrillImpossible.About(g.Name, "no agent of host group %s can run a restore test: %s", g.Name, d.Unable))
	case d.OverdueMS > 0:
		out.add(finding.DrillOverdue.About(g.Name, "host group %s has finished no restore test for %s, which is over twice --backup-drill-every",
			g.Name, fromMS(d.OverdueMS).Round(time.Minute)))
	}
	switch {
	case d.ProvenMS != 0:
		out.add(finding.RestorePoint.About(g.Name, "a restore test has restored host group %s up to %s, at position %q; %s", g.Name, stamp(d.ProvenMS), d.Position,
			cmp.Or(d.Rows, "no row was compared with the primary's")))
	case d.Scheduled && d.Error == "":
		out.add(finding.RestorePoint.About(g.Name, "no restore test has restored host group %s yet", g.Name))
	}
}

// restores exports the state of the drills, and a gap.
func (c *collector) restores(out samples, g *fsm.HostGroup) {
	if primary := c.r.Presence.Agent(g.Primary()); primary.Fresh() && primary.Tasks.CanBackup {
		out.flag(metricArchiveGap, primary.Archive.Gap != "", g.Name)
	}
	if d := c.r.drills(g); d.Scheduled || d.Error != "" {
		out.gauge(metricProven, fromMS(d.ProvenMS).Seconds(), g.Name)
		out.flag(metricDrillFailed, d.Error != "", g.Name)
		out.flag(metricDrillOverdue, d.OverdueMS > 0 || d.Unable != "", g.Name)
	}
}
