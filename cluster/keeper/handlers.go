package keeper

import (
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// handlerTable lists the keeper's own requests with their required fields and roles. Features add theirs in
// features.go.
func (k *Keeper) handlerTable() wire.Handlers {
	return wire.Handlers{
		// proxies
		// operators
		api.ClusterView:    rpc.Handle(k.clusterView, nil, api.RoleOperator),
		api.MemberList:     rpc.Handle(k.memberList, nil, api.RoleOperator),
		api.MemberRemove:   rpc.Handle(k.memberRemove, []string{"member"}, api.RoleOperator),
		api.LeaderTransfer: rpc.Handle(k.leaderTransfer, nil, api.RoleOperator),
		api.GroupList:      rpc.Handle(k.groupList, nil, api.RoleOperator),
		api.ProxyList:      rpc.Handle(k.proxyList, nil, api.RoleOperator),
		api.AgentList:      rpc.Handle(k.agentList, nil, api.RoleOperator),
		api.SwitchList:     rpc.Handle(k.switchList, nil, api.RoleOperator),
		api.SwitchShow:     rpc.Handle(k.switchShow, []string{"id"}, api.RoleOperator),
		api.SnapshotSave:   rpc.Handle(k.snapshotSave, nil, api.RoleOperator),

		// any keeper, leader or not
		api.NodeStatus:     rpc.Handle(k.nodeStatus, nil),
		api.KeeperDiscover: rpc.Handle(k.keeperDiscover, []string{"memberId"}, api.RoleKeeper),
		api.KeeperJoin:     rpc.Handle(k.keeperJoin, []string{"memberId", "address"}, api.RoleKeeper),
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
