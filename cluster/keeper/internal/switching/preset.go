package switching

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// The first commit on a new primary waits for a replica's acknowledgement, and repointing that replica is the longest
// part of a planned switch's pause. So one replica stops and stores its next source before writes are held. It starts
// only after the commit point, so nothing of a refused candidate reaches it. For the rules it is a replica with a broken
// link: it keeps all that it received, and the candidate acknowledges meanwhile.

// presetSource gives that order, once. A failure costs only time, because FollowDatasource does whatever is left.
func (d *driver) presetSource(ctx context.Context, s *fsm.Switch) {
	if d.preset = d.toPreset(s); d.preset == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Grace)
	defer cancel()
	body := api.SourceDatasourceRequest{HostGroup: s.Group, Replica: d.member(s, d.preset), Source: candidate(s)}
	switch _, err := d.orderAgent(ctx, d.preset, api.PresetSourceDatasource, d.meta(), body); {
	case errors.Is(err, api.ErrUnknownRequest): // a released agent
		d.preset = ""
	case err != nil:
		d.Env.Log.Info("a replica is repointed while writes are held", "switch", s.ID, "datasource", d.preset, "reason", err)
	}
}

// toPreset picks the replica, or returns "". The candidate must acknowledge, or the old primary's commits could wait.
func (d *driver) toPreset(s *fsm.Switch) string {
	acknowledging := func(address string) bool {
		b := d.Presence.Agent(address)
		return d.survey.membership(s.Group, address) == fsm.ReplicaMember && b.Fresh() && b.Source == s.FromAddress && b.Receiving && b.SemiSync.Replica
	}
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil || failover(s) || !d.Presence.Agent(s.FromAddress).SemiSync.Source || !acknowledging(s.ToAddress) {
		return ""
	}
	list := Acknowledgers(state, g, s.ToAddress)
	i := slices.IndexFunc(list, func(address string) bool {
		b := d.Presence.Agent(address)
		return acknowledging(address) && b.DelayS == 0 && b.LagMS <= time.Second.Milliseconds() && b.NoFollow[s.ToAddress] == ""
	})
	if i < 0 {
		return ""
	}
	return list[i]
}

// restoreSource makes the preset replica follow the old primary again. After a change of leader, heartbeats do that.
func (d *driver) restoreSource(ctx context.Context, s *fsm.Switch) {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Point) // clients are held meanwhile
	defer cancel()
	meta, body := d.meta(), api.SourceDatasourceRequest{HostGroup: s.Group, Replica: d.member(s, d.preset), Source: source(s)}
	err := d.retry(ctx, d.Waits.Role, fleet.Refused, func(ctx context.Context) error {
		_, err := d.orderAgent(ctx, d.preset, api.RestoreSourceDatasource, meta, body)
		return err
	})
	if err != nil {
		d.Env.Log.Warn("a replica does not follow the old primary yet; its heartbeat tells it to", "switch", s.ID, "datasource", d.preset, "error", err)
	}
}
