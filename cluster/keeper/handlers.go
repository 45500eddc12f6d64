package keeper

import (
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// handlerTable lists the keeper's own requests with their required fields. Each component and each feature lists its own.
// Package access says who may send them.
func (k *Keeper) handlerTable() wire.Handlers {
	return wire.Handlers{
		// operators
		api.MemberList:     rpc.Handle(k.memberList, nil),
		api.MemberRemove:   rpc.Handle(k.memberRemove, []string{"member"}),
		api.LeaderTransfer: rpc.Handle(k.leaderTransfer, nil),
		api.SnapshotSave:   rpc.Handle(k.snapshotSave, nil),
		// any keeper, leader or not
		api.NodeStatus:     rpc.Handle(k.nodeStatus, nil),
		api.KeeperDiscover: rpc.Handle(k.keeperDiscover, []string{"memberId"}),
		api.KeeperJoin:     rpc.Handle(k.keeperJoin, []string{"memberId", "address"}),
	}
}

// owned adds the caller's identity to the request's session name. A client that uses another's session name can then
// neither read its answers nor use up its sequence numbers.
func owned(req *wire.Request, who wire.Principal) *wire.Request {
	session := req.Meta.Get(api.MetaSession)
	if session == "" {
		return req
	}
	own := *req
	own.Meta = slices.Clone(req.Meta)
	for i := range own.Meta {
		if own.Meta[i].Key == api.MetaSession {
			own.Meta[i].Value = api.OwnSession(who.Role, who.Hello.Cluster, who.ID, session)
		}
	}
	return &own
}
