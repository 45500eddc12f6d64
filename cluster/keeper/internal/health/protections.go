package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// unscheduledLife is how long a comparison of rows counts if no schedule repeats it.
const unscheduledLife = 14 * 24 * time.Hour

func when(condition bool, why string) string {
	if condition {
		return why
	}
	return ""
}

// protections says which safeguards a group has now. Each needs evidence from the heartbeats, and no finding against it.
// The first is automatic failover.
func (r *Reporter) protections(state *fsm.State, g *fsm.HostGroup, view api.Group, findings []api.Finding) []api.Protection {
	found := func(kinds ...finding.Kind) string {
		for _, f := range findings {
			if (f.Group == "" || f.Group == g.Name) && slices.Contains(kinds, finding.Kind(f.Kind)) {
				return f.Kind
			}
		}
		return ""
	}
	unless := func(name string, reasons ...string) api.Protection {
		why := cmp.Or(reasons...)
		return api.Protection{Name: name, Has: why == "", Why: why}
	}
	proxies, encrypting, voters := 0, 0, 0
	for _, p := range state.Proxies(g.Cluster) {
		beat := r.Presence.Proxy(p)
		up := p.Status == api.StatusUp && r.Connections.HasProxy(p) && !beat.Silent
		servesGroup := !slices.Contains(beat.Leaseless, g.Name) && beat.Probes[g.Name].Failures == 0
		if !p.IsInstance() && up && servesGroup {
			proxies++
			if beat.Probes[g.Name].Encrypted {
				encrypting++
			}
		}
	}
	for _, m := range r.Env.Members() {
		if m.Voter {
			voters++
		}
	}
	primary, drills := r.Presence.Agent(view.Primary), r.drills(g)
	unheard, alone := when(!primary.Fresh(), "unknown"), when(len(g.Datasources) == 1, "no replica")
	return []api.Protection{
		unless("automatic failover", when(!g.Settings.AutoFailover || !g.Settings.EnableSwitch, phrase.Off), alone, when(g.OpenSwitch != "", "a switch runs"),
			found(finding.GroupFrozen, finding.Brake, finding.Maintenance, finding.FailoverRefused), string(blockKind(view.AckPending)),
			when(g.Rewind.Holds(), "an in-place PITR is running"), when(len(r.Survey.Obstacles(state, g)) > 0, string(finding.FailoverObstacle)),
			when(allBroken(g.ReplicaSet(), view.Primary, findings), string(finding.ReplicationBroken))),
		unless("lossless", when(view.Policy != api.PolicyLossless, phrase.Off), alone, unheard,
			found(finding.GroupDegraded, finding.SemiSyncOff, finding.Stranger, finding.StrangerWrites, finding.StrangersUnchecked),
			when(view.Degraded != nil || !primary.SemiSync.Source, "commits wait for no replica"),
			when(primary.Clients != nil && primary.Clients.Filters["binlog_do_db"]+primary.Clients.Filters["binlog_ignore_db"] != "", "its binary log is filtered")),
		unless("second proxy", when(proxies == 0, "none serves"), when(proxies == 1, "one serves")),
		unless(phrase.SpareKeeper, when(voters < 3, "under 3 keepers")),
		unless(phrase.Archive, when(view.ArchiveAgeMS == nil, cmp.Or(unheard, phrase.Off)), found(finding.ArchiveForeign, finding.ArchiveGap, finding.ArchiveUnreadable, finding.BackupFiltered),
			when(view.ArchiveAgeMS != nil && fromMS(*view.ArchiveAgeMS) > archiveLimit, string(finding.ArchiveBehind))),
		unless("full backup", unheard, when(!primary.Tasks.CanBackup, phrase.Off),
			found(finding.BackupMissing, finding.BackupOverdue, finding.BackupIncomplete, finding.ArchiveGap, finding.ArchiveUnreadable, finding.ArchiveForeign),
			when(primary.Archive.BaseStartedMS == 0, "not confirmed"),
			when(tasks.BaseDoubt(primary.Archive, fsm.VerificationOf(state, g)) != "", "doubted")),
		unless("restore test", found(finding.DrillFailed, finding.DrillOverdue, finding.DrillImpossible), when(!drills.Scheduled, phrase.Off), when(drills.ProvenMS == 0, "none yet"),
			when(g.Rewind.Committed() && drills.EndedMS < time.Unix(0, g.Rewind.Started).UnixMilli(), "none since the in-place PITR")),
		unless("verified rows", alone, unverified(view.Verify, r.Env.Now()), found(finding.RowsUncompared, finding.CrashUncompared)),
		unless(api.ProtectionMessages, r.Receivers.Untold(state, g.Cluster)),
		unless("TLS to servers", when(proxies == 0, "unknown"), when(encrypting == 0, phrase.Off), when(encrypting < proxies, "not at every proxy")),
	}
}

// allBroken reports whether no recorded replica applies. Such a replica still acknowledges, but cannot be promoted.
func allBroken(recorded []string, primary string, findings []api.Finding) bool {
	return !slices.ContainsFunc(recorded, func(address string) bool {
		return address != primary && !slices.ContainsFunc(findings, func(f api.Finding) bool {
			return f.Subject == address && f.Kind == string(finding.ReplicationBroken)
		})
	})
}

// unverified says why the servers' rows are not known to be equal, or returns "".
func unverified(v *api.VerifySummary, now time.Time) string {
	switch {
	case v == nil:
		return phrase.Off
	case v.Result != "" && v.Result != api.VerifyEqual:
		return v.Result
	case v.Compared.IsZero() || v.Result == "":
		return "none yet"
	}
	return when(now.Sub(v.Compared) > cmp.Or(2*fromMS(v.EveryMS), unscheduledLife), "too long ago")
}
