package keeper

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// handlerTable lists the keeper's own requests with their required fields and roles. Features add theirs in
// features.go.
func (k *Keeper) handlerTable() wire.Handlers {
	return wire.Handlers{
		// proxies
		api.ConfigFetch:              rpc.Handle(k.ConfigFetchProcessor, nil, api.RoleProxy, api.RoleOperator),
		api.ProxyRegister:            rpc.Handle(k.ProxyRegisterProcessor, nil, api.RoleProxy),
		api.ProxyUnregister:          rpc.Handle(k.ProxyUnregisterProcessor, []string{"reason"}, api.RoleProxy),
		api.ClusterDatasourcesSwitch: rpc.Handle(k.ClusterDatasourcesSwitchProcessor, []string{"hostGroup", "fromIndex", "toIndex", "reason"}, api.RoleProxy, api.RoleOperator),
		api.ProxyHeartbeat:           rpc.Handle(k.ProxyHeartbeatProcessor, []string{"status"}, api.RoleProxy),
		api.ClientKill:               rpc.Handle(k.clientKill, []string{"id", "user"}, api.RoleProxy),
		// agents
		api.AgentHeartbeat: rpc.Handle(k.AgentHeartbeatProcessor, []string{"address"}, api.RoleAgent),
		// operators
		api.ClusterView:     rpc.Handle(k.clusterView, nil, api.RoleOperator),
		api.MemberList:      rpc.Handle(k.memberList, nil, api.RoleOperator),
		api.MemberRemove:    rpc.Handle(k.memberRemove, []string{"member"}, api.RoleOperator),
		api.LeaderTransfer:  rpc.Handle(k.leaderTransfer, nil, api.RoleOperator),
		api.ConfigPush:      rpc.Handle(k.configPush, []string{"content"}, api.RoleOperator),
		api.ConfigList:      rpc.Handle(k.configList, nil, api.RoleOperator),
		api.ConfigShow:      rpc.Handle(k.configShow, nil, api.RoleOperator),
		api.ConfigRollback:  rpc.Handle(k.configRollback, nil, api.RoleOperator),
		api.GroupList:       rpc.Handle(k.groupList, nil, api.RoleOperator),
		api.GroupThaw:       rpc.Handle(k.groupThaw, []string{"hostGroup", "primary"}, api.RoleOperator),
		api.GroupReopen:     rpc.Handle(k.groupReopen, []string{"hostGroup", "reason"}, api.RoleOperator),
		api.ProxyList:       rpc.Handle(k.proxyList, nil, api.RoleOperator),
		api.ProxyActivate:   rpc.Handle(k.proxyActivate, []string{"id"}, api.RoleOperator),
		api.ProxyDrop:       rpc.Handle(k.proxyDrop, []string{"id"}, api.RoleOperator),
		api.AgentList:       rpc.Handle(k.agentList, nil, api.RoleOperator),
		api.AgentLoad:       rpc.Handle(k.agentLoad, []string{"address"}, api.RoleOperator),
		api.AgentBinlog:     rpc.Handle(k.agentBinlog, []string{"address"}, api.RoleOperator),
		api.AgentStateFetch: rpc.Handle(k.agentState, []string{"address"}, api.RoleOperator),
		api.SwitchStart:     rpc.Handle(k.switchStart, []string{"hostGroup", "toIndex", "reason"}, api.RoleOperator),
		api.SwitchList:      rpc.Handle(k.switchList, nil, api.RoleOperator),
		api.SwitchShow:      rpc.Handle(k.switchShow, []string{"id"}, api.RoleOperator),
		api.SwitchAbort:     rpc.Handle(k.switchAbort, []string{"id", "reason"}, api.RoleOperator),
		api.ReplicaDrop:     rpc.Handle(k.replicaDrop, []string{"hostGroup", "address", "reason"}, api.RoleOperator),
		api.SnapshotSave:    rpc.Handle(k.snapshotSave, nil, api.RoleOperator),

		api.GroupMaintenance: rpc.Handle(k.groupMaintenance, []string{"hostGroup", "on"}, api.RoleOperator),
		api.BrakeSet:         rpc.Handle(k.brakeSet, []string{"on"}, api.RoleOperator),
		api.SwitchAck:        rpc.Handle(k.switchAck, []string{"id"}, api.RoleOperator),
		api.SwitchDryRun:     rpc.Handle(k.switchDryRun, []string{"hostGroup", "toIndex", "reason"}, api.RoleOperator),
		// any keeper, leader or not
		api.NodeStatus:     rpc.Handle(k.nodeStatus, nil),
		api.KeeperDiscover: rpc.Handle(k.keeperDiscover, []string{"memberId"}, api.RoleKeeper),
		api.KeeperStamps:   rpc.Handle(k.keeperStamps, nil, api.RoleKeeper),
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

// replied returns the first answer to a retried request. Handlers call replied before they examine the state, because the
// first try may have changed the state.
func (k *Keeper) replied(state *fsm.State, req *wire.Request) (fsm.Result, bool, error) {
	h, err := feature.Header(req)
	if err != nil || h.Session == "" {
		return fsm.Result{}, false, err
	}
	result, ok := state.Replied(h.Session, h.Seq)
	if !ok {
		return fsm.Result{}, false, nil
	}
	result, err = feature.Refused(result, nil)
	return result, true, err
}

// notLeader is a follower's answer.
func notLeader(hint api.LeaderHint) error {
	data, err := json.Marshal(hint)
	if err != nil {
		return fmt.Errorf("encode leader: %w", err)
	}
	return &api.Error{Code: api.NotLeader, Msg: "ask the leader " + hint.Address, Data: string(data)}
}

// stamped is the metadata of an order.
func stamped(stamp api.Stamp, switchID string) wire.Meta {
	return wire.Meta{{Key: api.MetaStamp, Value: stamp.String()}, {Key: api.MetaSwitchID, Value: switchID}}
}

// unixTime converts a stored time to UTC.
func unixTime(nanos int64) time.Time { return time.Unix(0, nanos).UTC() }
