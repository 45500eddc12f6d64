package rewind

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// Sites tells where a standby's copy comes from. An error that fleet.Refused accepts ends the copy, and others are retried.
type Sites struct {
	// Source returns the group's source, also while the agents get none.
	Source func(*fsm.State, *fsm.HostGroup) (site.Source, error)
	// Donor has the other site permit the clone of the group's open rewind.
	Donor func(context.Context, *fsm.HostGroup) (site.Donor, error)
	// Backup returns the other site's backup policy, with its secrets, and its cluster id.
	Backup func(context.Context, *fsm.HostGroup) (_ api.BackupOrder, cluster string, _ error)
}

// CheckCopy says why a group could not take a copy of a source now. It changes nothing, and ignores the group's role.
func (d *Driver) CheckCopy(ctx context.Context, state *fsm.State, g *fsm.HostGroup, how site.Copy) error {
	switch {
	case how.By != site.ByClone && how.By != site.ByBackup && how.By != site.ByDump:
		return api.Errorf(api.BadRequest, "a copy is made by clone, backup or dump, not by %.32q", how.By)
	case how.Storage != "" && how.By != site.ByBackup:
		return api.Errorf(api.BadRequest, "only a copy by backup reads a repository")
	case len(how.Storage) > maxText:
		return api.Errorf(api.BadRequest, "the repository's name has more than %d bytes", maxText)
	}
	return d.canStart(ctx, state, g, d.copyServer(state, g), copyTarget(how))
}

// copyServer returns the primary, unless that was lost before any server was rebuilt from it. No failover is possible then.
func (d *Driver) copyServer(state *fsm.State, g *fsm.HostGroup) string {
	primary := g.Primary()
	if beat := d.Presence.Agent(primary); g.Alone() && (beat.Silent || beat.Dead) {
		for _, address := range g.Datasources {
			if g.History.Abandons(address) && d.Presence.Agent(address).Answers() && state.ApartAfterRebuild(g, primary, address) == "" {
				return address
			}
		}
	}
	return primary
}

// LostCopy reports whether the only server with a standby's copy is lost, and StartCopy would take another.
func (d *Driver) LostCopy(state *fsm.State, g *fsm.HostGroup) bool {
	copied := g.Site.Role == fsm.SiteStandby && g.Rewind.Target.IsCopy() && !g.Rewind.Undecided()
	return copied && d.copyServer(state, g) != g.Primary()
}

func copyTarget(how site.Copy) fsm.RewindTarget {
	return fsm.RewindTarget{Copy: how.By, Storage: how.Storage}
}

// StartCopy begins to replace a standby's data with a copy of its source, and returns the rewind's id.
func (d *Driver) StartCopy(ctx context.Context, term uint64, group string, how site.Copy, by string) (id string, _ error) {
	state, g, err := d.current(ctx, group)
	if err != nil {
		return "", err
	}
	if err := d.CheckCopy(ctx, state, g, how); err != nil {
		return "", err
	}
	start := &fsm.StartRewind{Group: group, Generation: g.Generation, Address: d.copyServer(state, g), Target: copyTarget(how), By: by}
	if err := propose.InTerm(ctx, d.Env, term, start); err != nil {
		return "", err
	}
	return d.Env.Store.State().Group(group).Rewind.ID, nil
}

// awaitCopy is await for the staged copy. Once the agent has the order, the other site is asked no more.
func (r round) awaitCopy(ctx context.Context) (_ api.TaskReport, _ outcome, reached bool) {
	if report := r.report(r.rewind); report.State != "" {
		out, reached := r.judge(report, api.RewindRestored)
		return report, out, reached
	}
	if !r.Presence.Agent(r.rewind.Address).Fresh() {
		r.memory.order = nil // a donor's permit expires
		return api.TaskReport{}, waiting("the agent of %s is silent", r.rewind.Address), false
	}
	if r.memory.order == nil {
		switch order, err := r.copyOrder(ctx); {
		case err == nil:
			r.memory.order = &order
		case fleet.Refused(err):
			return api.TaskReport{}, r.undo("%s", display.Line(err)), false
		default:
			return api.TaskReport{}, waiting("the source is not ready for the copy: %s", display.Line(err)), false
		}
	}
	return r.await(ctx, api.RewindRestored, api.SiteStageCopy, r.memory.order)
}

// detaching takes the place of archiving. A copy adds no GTID by which the primary could refuse the old replicas, and one that
// has the copy's position would follow and acknowledge. So they stop receiving, and stay so until they are rebuilt (R31).
// A server that cannot be ordered is outside the record after the commit, where its acknowledgements are a stranger's (R28).
func (r round) detaching(ctx context.Context) outcome {
	body := api.StopReceivingDatasourceRequest{HostGroup: r.group.Name, Primary: fleet.Datasource(r.state, r.primary())}
	for _, address := range r.group.Datasources {
		beat := r.Presence.Agent(address)
		switch {
		case address == r.rewind.Address || r.state.Apart(r.group, address) == fsm.ApartHandsOff:
		case !beat.Heard && !beat.Silent:
			return waiting("this leader has no heartbeat of %s yet", address)
		case beat.Answers() && beat.Source != "":
			err := r.Connections.OrderAgent(ctx, address, api.StopReceivingDatasource, r.meta(), body, nil)
			if err != nil && (beat.Receiving || !fleet.Refused(err)) {
				return waiting("%s has not stopped replicating: %s", address, display.Line(err))
			}
		}
	}
	return next(fsm.RewindSwapping)
}

// finishingCopy waits for the rebuilds that need no operator, and for the full backup of a group that takes backups.
func (r round) finishingCopy() outcome {
	for _, s := range tasks.RewindPlan(r.Env, r.state, r.group, r.primary()) {
		if s.Waits == "" && r.group.History.Abandons(s.Address) {
			return waiting("%s is not rebuilt yet", s.Address)
		}
	}
	for _, address := range r.group.Datasources {
		if beat := r.Presence.Agent(address); beat.Tasks.CanBackup || !beat.Heard && !beat.Silent {
			return r.awaitBackup()
		}
	}
	return next(fsm.RewindDone)
}

func (r round) copyOrder(ctx context.Context) (order site.CopyOrder, err error) {
	order = site.CopyOrder{ID: r.rewind.ID, HostGroup: r.group.Name, By: r.rewind.Target.Copy}
	if order.Source, err = r.Sites.Source(r.state, r.group); err != nil {
		return order, err
	}
	switch {
	case order.By == site.ByDump:
	case order.Source.Outside:
		err = refused("an outside source gives only SQL: copy it by dump")
	case order.By == site.ByClone:
		order.Donor, err = r.Sites.Donor(ctx, r.group)
	default:
		order.Backup, order.Owner, err = r.Sites.Backup(ctx, r.group)
		order.Backup.Policy.Storage = cmp.Or(r.rewind.Target.Storage, order.Backup.Policy.Storage)
		if err == nil && order.Backup.Policy.Storage == "" {
			err = refused("the other site has no backup policy: name its repository, or copy by clone")
		}
	}
	return order, err
}
