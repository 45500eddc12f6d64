package keeper

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/sections"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// Sections serves op 0.
//
// Deprecated: Use [sections.Plain].
type Sections = sections.Plain

// ProxyRegisterProcessor puts the proxy on the list, as ready.
func (k *Keeper) ProxyRegisterProcessor(ctx context.Context, c *rpc.Request[api.ProxyRegisterRequest]) (rpc.None, error) {
	return k.server.ProxyRegister(ctx, c)
}

// ProxyUnregisterProcessor unregisters the calling proxy. The last running proxy needs Force.
func (k *Keeper) ProxyUnregisterProcessor(ctx context.Context, c *rpc.Request[api.ProxyUnregisterRequest]) (rpc.None, error) {
	return k.server.ProxyUnregister(ctx, c)
}

// ProxyHeartbeatProcessor keeps the proxy listed and answers with its grants.
func (k *Keeper) ProxyHeartbeatProcessor(ctx context.Context, c *rpc.Request[api.ProxyHeartbeatRequest]) (api.HeartbeatAnswer, error) {
	return k.server.ProxyHeartbeat(ctx, c)
}

// AgentHeartbeatProcessor registers the agent and answers with the grant for its datasource.
func (k *Keeper) AgentHeartbeatProcessor(ctx context.Context, c *rpc.Request[api.AgentHeartbeatRequest]) (api.HeartbeatAnswer, error) {
	return k.server.AgentHeartbeat(ctx, c)
}

// ConfigFetchProcessor returns the live configuration of the caller's cluster, with the version in the metadata.
func (k *Keeper) ConfigFetchProcessor(ctx context.Context, c *rpc.Request[api.ConfigFetchRequest]) (rpc.Text, error) {
	return k.configs.Fetch(ctx, c)
}

// ClusterDatasourcesSwitchProcessor requests a switch and answers when the switch ends.
func (k *Keeper) ClusterDatasourcesSwitchProcessor(ctx context.Context, c *rpc.Request[api.ClusterDatasourcesSwitchRequest]) (rpc.None, error) {
	return k.switches.ClusterDatasourcesSwitch(ctx, c)
}
