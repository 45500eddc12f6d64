package retention

import (
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Count sends api.BackupExpiry.
type Count func(api.BackupPolicy) (api.ExpiryCount, error)

// Review is what a change does to the backups.
type Review struct {
	Lines []string // each follows the name of the change, as those of conf.Removals do
	// Unguarded says that the keepers are too old to wait for the confirmation that a group needs.
	Unguarded bool
	// Former has the retention in force of each group that needs a confirmation.
	Former map[string]time.Duration
	short  []string
}

// Confirmation returns the request's ConfirmRetention, for an operator who has read Lines and agreed.
func (r *Review) Confirmation() string { return strings.Join(r.short, ",") }

// Of reviews the host groups whose policies differ. unconfirmed is that of the live version.
func Of(live *conf.Config, unconfirmed []string, next *conf.Config, count Count) (r Review) {
	for _, g := range next.HostGroups {
		var was api.BackupPolicy
		if old, known := live.HostGroup(g.Name); known {
			was = old.Backup
		}
		if was.Retention != g.Backup.Retention || !sameArchive(was, g.Backup) {
			was.Retention = live.RetentionOf(g.Name, unconfirmed)
			r.Add(was, g.Backup, count)
		}
	}
	return r
}

func sameArchive(a, b api.BackupPolicy) bool {
	return a.Enabled == b.Enabled && a.Storage == b.Storage && a.S3Endpoint == b.S3Endpoint
}

// Add reviews one group's policy. was has the retention that is in force.
func (r *Review) Add(was, next api.BackupPolicy, count Count) {
	short := conf.NeedsConfirmation(next, was.Retention)
	shorter := was.Storage != "" && (was.Retention == 0 || next.Retention < was.Retention)
	harmless := !short && !shorter && sameArchive(was, next)
	if !next.Enabled || next.Retention == 0 || harmless {
		return
	}
	n, err := count(next)
	if !short && !shorter && n.Expired == 0 { // a policy that begins or moves
		return
	}
	code, _ := api.CodeOf(err)
	oldKeepers := code == api.UnknownRequest
	effect := fmt.Sprintf("%d of %s will go after the next one, with the binary logs before those that stay", n.Expired, view.Count(n.Backups, "full backup", "full backups"))
	switch {
	case oldKeepers:
		effect = "the keepers are too old to count the backups that will go"
	case err != nil:
		effect = fmt.Sprintf("the backups that will go could not be counted (%v)", err)
	}
	change := "sets the backup retention of host group " + next.HostGroup
	if next.Retention < was.Retention {
		change = fmt.Sprintf("shortens the backup retention of host group %s from %s", next.HostGroup, Words(was.Retention))
	}
	r.Lines = append(r.Lines, fmt.Sprintf("%s to %s: %s", change, Words(next.Retention), effect))
	if short {
		r.short = append(r.short, next.HostGroup)
		if r.Former == nil {
			r.Former = map[string]time.Duration{}
		}
		r.Former[next.HostGroup] = was.Retention
		r.Unguarded = r.Unguarded || oldKeepers
	}
}

// Words spells a duration with its unit in full, such as 6 minutes.
func Words(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		if d%unit.length == 0 {
			return view.Count(int(d/unit.length), unit.name, unit.name+"s")
		}
	}
	return d.String()
}
