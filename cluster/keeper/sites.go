package keeper

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// What a standby asks of its main site for a copy.
const (
	callDonor  = "donor"
	callBackup = "backup"
)

// lentBackups answers callBackup.
type lentBackups struct {
	Order     api.BackupOrder `json:"order"`
	ClusterID string          `json:"clusterId"`
}

// connectSites makes the component for sources and second sites, and tells grants and copies of it.
func (r components) connectSites(cfg Config, env *feature.Env, t *term) *sites.Sites {
	s := sites.New(sites.Needs{
		Env: env, Term: t.current, Presence: r.fleet.Presence, Connections: r.fleet.Connections,
		Secrets: r.secrets, Switches: r.switches, Copies: r.rewinds, Edit: cfg.FollowSource, Publish: r.configs.PublishOwn,
	})
	if cfg.OtherSites != nil {
		s.CallAt = cfg.OtherSites.CallAt
	}
	r.server.Withholds, r.rewinds.Sites.Source, r.switches.OfferHolds = s.Withholds, s.Source, s.OfferHolds
	r.switches.WithoutHousekeeping = s.WithoutHousekeeping

	s.Serve(callDonor, func(ctx context.Context, _ *fsm.State, g *fsm.HostGroup) (any, error) {
		address, listen, token, err := tasks.OfferDonor(ctx, env, g.Name)
		return site.Donor{Address: address, Listen: listen, Token: token}, err
	})
	r.rewinds.Sites.Donor = func(ctx context.Context, g *fsm.HostGroup) (donor site.Donor, _ error) {
		err := s.Call(ctx, g.Name, callDonor, &donor)
		return donor, err
	}

	s.Serve(callBackup, func(_ context.Context, state *fsm.State, g *fsm.HostGroup) (any, error) {
		order, err := r.backups.Lend(state, g)
		return lentBackups{order, state.ClusterID()}, err
	})
	r.rewinds.Sites.Backup = func(ctx context.Context, g *fsm.HostGroup) (api.BackupOrder, string, error) {
		var lent lentBackups
		err := s.Call(ctx, g.Name, callBackup, &lent)
		return lent.Order, lent.ClusterID, err
	}
	return s
}
