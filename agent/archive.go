package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// Unfiltered returns nil if the server's data and binary log may stand for its host group's. The primary may, unless it is empty.
// The error wraps mysql.ErrFiltered for a replica with past or present filters, errant transactions or drift, for a delayed
// observer, and for a server out of zero's hands.
func (a *Agent) Unfiltered(ctx context.Context) error { return a.standsForGroup(ctx, fit.Verdict.Any) }

// MayArchive returns the check of Agent.Unfiltered for the binary log alone.
func MayArchive(a *Agent) func(context.Context) error {
	return func(ctx context.Context) error { return a.standsForGroup(ctx, fit.Verdict.Log) }
}

func (a *Agent) standsForGroup(ctx context.Context, objection func(fit.Verdict) string) error {
	switch apart, r := a.locator.Place().Grant.Apart, a.server.State().Replication; {
	case a.server.Status().Empty: // R42
		return fmt.Errorf("%w: %s is empty", mysql.ErrFiltered, a.db.Address())
	case apart == api.ApartHandsOff:
		return fmt.Errorf("%w: %s is in maintenance mode", mysql.ErrFiltered, a.db.Address())
	case apart == api.ApartObserver && r != nil && r.SQLDelay > 0:
		return fmt.Errorf("%w: %s is a delayed read replica", mysql.ErrFiltered, a.db.Address())
	}
	if a.locator.Place().Primary == a.db.Address() {
		return nil
	}
	if err := a.follower.Ambiguous(); err != nil {
		return fmt.Errorf("%w: %s needs a rebuild: %v", mysql.ErrFiltered, a.db.Address(), err)
	}
	filters, err := a.db.Filters(ctx)
	if err != nil {
		return err
	}
	verdict, err := a.clients.VerdictWith(filters)
	if why := objection(verdict); why != "" {
		return fmt.Errorf("%w: %s %s", mysql.ErrFiltered, a.db.Address(), why)
	}
	return err
}

// SiteRoleOf returns the role of the agent's host group among sites.
func SiteRoleOf(a *Agent) api.SiteRole { return a.memory.Get().Site }

// ClusterID asks the keepers for the id of their cluster.
func (a *Agent) ClusterID(ctx context.Context) (string, error) {
	var status api.NodeStatusAnswer
	if err := a.contact.Ask(ctx, api.NodeStatus, struct{}{}, &status); err != nil {
		return "", err
	}
	if status.ClusterID == "" {
		return "", errors.New("the keepers have formed no cluster yet")
	}
	return status.ClusterID, nil
}

// WarnOfStorage shows in the keepers' status why the agent must not use its backup storage. An empty text clears that.
func (a *Agent) WarnOfStorage(text string) { a.alarms.SetWarning(finding.ArchiveForeign, text) }

// WarnOfVersions shows in the keepers' status why old versions may pile up in the backup storage. An empty text clears that.
func (a *Agent) WarnOfVersions(text string) { a.alarms.SetWarning(finding.ArchiveVersions, text) }

// ReportArchive has each heartbeat carry the state of the backup storage. report must not block, or call the agent.
func (a *Agent) ReportArchive(report func() api.Archive) { a.archive.Store(&report) }

// WarnOfSnapshots shows in the keepers' status why their snapshots do not reach the backup storage. An empty text clears that.
func (a *Agent) WarnOfSnapshots(text string) { a.alarms.SetWarning(finding.SnapshotOverdue, text) }

func underPolicy(a api.Archive) bool { return a.Policy != "" && a.Policy != api.NoBackupPolicy }
