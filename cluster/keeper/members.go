package keeper

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (k *Keeper) nodeStatus(_ context.Context, c *rpc.Request[struct{}]) (api.NodeStatusAnswer, error) {
	if c.Caller.Role == api.RoleAgent { // no agent writes to an archive without the cluster id
		if err := suspension.Refuse(k.env.Store.State(), "writes to no repository"); err != nil {
			return api.NodeStatusAnswer{}, err
		}
	}
	status := k.cfg.Group.Status()
	status.Version = k.cfg.Version
	return status, nil
}

func (k *Keeper) keeperDiscover(ctx context.Context, c *rpc.Request[api.KeeperDiscoverRequest]) (api.KeeperDiscoverAnswer, error) {
	return k.cfg.Group.HandleDiscover(ctx, c.Body)
}

func (k *Keeper) keeperJoin(ctx context.Context, c *rpc.Request[api.KeeperJoinRequest]) (rpc.None, error) {
	if id := c.Caller.Identity; id != nil && id.Name != c.Body.Name {
		return rpc.None{}, api.Errorf(api.Forbidden, "the certificate of keeper %s cannot join as %.64q: use that name, or a token for the other", id.Name, c.Body.Name)
	}
	return rpc.None{}, k.cfg.Group.HandleJoin(ctx, c.Body)
}

func (k *Keeper) memberList(ctx context.Context, c *rpc.Request[struct{}]) (api.MemberListAnswer, error) {
	if _, err := feature.Read(ctx, k.env, c); err != nil {
		return api.MemberListAnswer{}, err
	}
	return api.MemberListAnswer{Members: k.cfg.Group.Members()}, nil
}

func (k *Keeper) memberRemove(ctx context.Context, c *rpc.Request[api.MemberRemoveRequest]) (rpc.None, error) {
	if c.Body.Member == "" {
		return rpc.None{}, api.Errorf(api.BadRequest, "%s: name the member by its id, name or address", c.Raw.Name)
	}
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	if err := propose.Announce(ctx); err != nil {
		return rpc.None{}, err
	}
	k.env.Log.Info("a keeper is to be removed", "member", c.Body.Member, "by", c.Caller.ID)
	before := k.cfg.Group.Members()
	if err := k.cfg.Group.RemoveMember(ctx, c.Body.Member); err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, k.roster.Removed(ctx, before)
}

func (k *Keeper) leaderTransfer(ctx context.Context, c *rpc.Request[api.LeaderTransferRequest]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	if err := propose.Announce(ctx); err != nil {
		return rpc.None{}, err
	}
	k.env.Log.Info("leadership is to be transferred", "to", c.Body.To, "by", c.Caller.ID)
	return rpc.None{}, k.cfg.Group.TransferLeadership(ctx, c.Body.To)
}
