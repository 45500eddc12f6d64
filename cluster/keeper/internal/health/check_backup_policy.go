package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Policies has the host groups' backup policies.
type Policies interface {
	Of(state *fsm.State, g *fsm.HostGroup) (_ api.BackupPolicy, known bool)
	Problem(policy api.BackupPolicy, address string) string
}

const (
	// leastExpiry is the outage of the repository that a server under a policy must outlast.
	leastExpiry = time.Hour
	ampleExpiry = 30 * 24 * time.Hour
)

// checkBackupPolicy reports what keeps a server from archiving or purging as it should.
func (r *Reporter) checkBackupPolicy(state *fsm.State, g *fsm.HostGroup, out *report) {
	policy, _ := r.Policies.Of(state, g)
	if live := state.LiveConfig(g.Cluster); policy.Enabled && live != nil && slices.Contains(live.UnconfirmedRetention, g.Name) {
		f := finding.ExpiryFailed.About(g.Name, "host group %s: its backup retention is below one day and not confirmed, so no backup expires", g.Name)
		out.add(f.Advise("Run `zeroctl backup enable %s` with the right --retention, or repeat this one in --retention-confirmed.", g.Name))
	}
	for _, address := range g.Datasources {
		if why := r.Policies.Problem(policy, address); why != "" {
			out.add(finding.BackupPolicy.About(address, "%s does not follow the backup policy: %s", datasource(g, address), why))
		}
		if beat := r.Presence.Agent(address); beat.Fresh() && (beat.Tasks.CanBackup || beat.Archive.PurgeError != "") {
			out.add(checkLogs(g, address, policy.Enabled, beat.Archive, beat.Rehearsal)...)
		}
	}
}

// checkLogs judges a server's binary logs. Without a policy it warns only beside archive-behind, so that status keeps its exit code.
func checkLogs(g *fsm.HostGroup, address string, policy bool, a api.Archive, server *api.Rehearsal) (list []api.Finding) {
	if a.PurgeError != "" {
		list = append(list, finding.PurgeFailed.About(address, "%s: its old binary logs are not purged: %s", datasource(g, address), a.PurgeError))
	}
	if server == nil {
		return list
	}
	if server.LogFormat == "MIXED" { // the agent reports STATEMENT as a risky setting
		f := finding.BinlogFormat.About(address, "%s: binlog_format is MIXED, so a temporary table can spoil a backup, and a statement that a restore applies can change other rows",
			datasource(g, address))
		if !policy {
			f.Severity = api.SeverityNote
		}
		list = append(list, f)
	}
	expiry := time.Duration(server.LogsExpireS) * time.Second
	if expiry == 0 || a.AgeMS == nil {
		return list
	}
	if behind := fromMS(*a.AgeMS); behind > max(expiry/2, archiveLimit) || policy && expiry < leastExpiry {
		f := finding.ArchiveExpiry.About(address, "%s deletes its binary logs after %s, archived or not, and its archive is %s behind",
			datasource(g, address), expiry, behind.Round(time.Second))
		list = append(list, f.With(finding.SQL(address, fmt.Sprint("SET GLOBAL binlog_expire_logs_seconds=", int64(max(ampleExpiry, 4*behind).Seconds())))))
	}
	return list
}
