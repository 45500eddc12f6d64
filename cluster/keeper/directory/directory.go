package directory

import (
	"context"
	"sort"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Feature serves the requests about services and tunnels.
type Feature struct {
	env      *feature.Env
	beats    beats
	encoding chan struct{} // one token, held while a large update is encoded
}

// New returns the feature.
func New(env *feature.Env) *Feature { return &Feature{env: env, encoding: make(chan struct{}, 1)} }

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	return wire.Handlers{
		api.DirectoryFetch:      rpc.Handle(f.fetch, nil),
		api.TunnelNodeOnline:    rpc.Handle(f.admitNode, []string{"nodeId", "connectionId", "serviceAddr", "fingerprint"}),
		api.TunnelNodeHeartbeat: rpc.Handle(f.nodeHeartbeat, []string{"nodeId", "connectionId"}),
		api.TunnelNodeOffline:   rpc.Handle(f.nodeOffline, []string{"nodeId", "connectionId"}),
		api.TunnelRegister:      rpc.Handle(f.register, []string{"clientId", "tunnelId", "tokenDigest", "authCodeDigest"}),
		api.TunnelLogin:         rpc.Handle(f.login, []string{"clientId", "connectionId", "node", "tokenDigest"}),
		api.TunnelLogout:        rpc.Handle(f.logout, []string{"clientId", "connectionId"}),
		api.TunnelConnect:       rpc.Handle(f.connect, []string{"nodeId", "tunnelId", "proof"}),
		api.TunnelTokenSet:      rpc.Handle(f.tokenSet, []string{"clientId", "connectionId", "tokenDigest"}),

		api.ServiceList:        rpc.Handle(f.serviceList, nil),
		api.ServicePut:         rpc.Handle(f.servicePut, []string{"name"}),
		api.ServiceDelete:      rpc.Handle(f.serviceDelete, []string{"name"}),
		api.ServiceTokenAdd:    rpc.Handle(f.tokenAdd, []string{"name", "digest"}),
		api.ServiceTokenRevoke: rpc.Handle(f.tokenRevoke, []string{"name", "id"}),
		api.TunnelNodeList:     rpc.Handle(f.nodeList, nil),
		api.TunnelNodeDrain:    rpc.Handle(f.nodeDrain, []string{"nodeId", "on"}),
		api.TunnelNodeRemove:   rpc.Handle(f.nodeRemove, []string{"nodeId"}),
		api.TunnelClientList:   rpc.Handle(f.clientList, nil),
		api.TunnelClientShow:   rpc.Handle(f.clientShow, []string{"client"}),
		api.TunnelClientKick:   rpc.Handle(f.clientKick, []string{"client"}),
		api.TunnelClientDelete: rpc.Handle(f.clientDelete, []string{"client"}),
		api.TunnelClientRotate: rpc.Handle(f.clientRotate, []string{"client"}),
		api.TunnelClientPrune:  rpc.Handle(f.clientPrune, []string{"offlineMs"}),
		api.TransferList:       rpc.Handle(f.transferList, nil),
		api.TransferAdd:        rpc.Handle(f.transferAdd, []string{"kind", "listenAddr", "targetTunnelId", "authCodeDigest"}),
		api.TransferDelete:     rpc.Handle(f.transferDelete, []string{"id"}),
	}
}

// write proposes a command in the request's session.
func (f *Feature) write(ctx context.Context, req *wire.Request, c fsm.Command) (api.Written, error) {
	result, err := f.env.Propose(ctx, req, c)
	return api.Written{Index: result.Index, ID: string(result.Data)}, err
}

// audited is write with a log line that says who changed what. about holds key/value pairs.
func (f *Feature) audited(ctx context.Context, req *wire.Request, c fsm.Command, about ...any) (api.Written, error) {
	written, err := f.write(ctx, req, c)
	if err == nil {
		f.audit(ctx, req, written.Index, about...)
	}
	return written, err
}

func (f *Feature) audit(ctx context.Context, req *wire.Request, index uint64, about ...any) {
	f.env.Log.Info("the directory was changed", append([]any{"request", req.Name, "by", wire.PrincipalFrom(ctx).ID, "index", index}, about...)...)
}

// page returns the views of one page of sorted rows. The cursor's row need not exist any more, because
// clients come and go during a listing.
func page[R, V any](rows []R, p api.Page, key func(R) string, view func(R) V) (views []V, next string, err error) {
	limit, err := feature.Limit(p)
	if err != nil {
		return nil, "", err
	}
	rows = rows[sort.Search(len(rows), func(i int) bool { return key(rows[i]) > p.Cursor }):]
	if len(rows) > limit {
		rows, next = rows[:limit], key(rows[limit-1])
	}
	return convert(rows, view), next, nil
}

// convert maps a slice. The result is never nil, so JSON shows a list.
func convert[A, B any](from []A, f func(A) B) []B {
	to := make([]B, len(from))
	for i, a := range from {
		to[i] = f(a)
	}
	return to
}

// timeOf converts a stored time. 0 gives the zero time.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}
