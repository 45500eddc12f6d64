package rpc

import (
	"context"
	"path"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// maxCallerName bounds a certificate's subject in an event, in bytes.
const maxCallerName = 256

// recordCall reports a call that changes the server, or tries to. outcome counts if err is nil.
// It reports nothing of the request, which may hold keys.
func (g *gate) recordCall(ctx context.Context, method, outcome string, err error) {
	if g.record == nil || public(method) || readOnly(method) {
		return
	}
	caller, _ := peer.FromContext(ctx) // every served call has a peer
	e := api.Event{Time: time.Now(), Kind: api.EventRoutine, Role: "grpc", From: caller.Addr.String(), Request: "grpc." + path.Base(method), Outcome: outcome}
	if name, refusal := g.identify(ctx, caller, method); refusal == nil {
		e.Name = clip.Valid(name, maxCallerName)
	}
	if info, secure := caller.AuthInfo.(credentials.TLSInfo); secure {
		if id, err := g.Trust.Peer(&info.State); err == nil {
			e.Role, e.Name, e.Proved = id.Role, id.Name, true
		}
	}
	switch code := status.Code(err); code {
	case codes.OK:
	case codes.Unauthenticated, codes.PermissionDenied:
		e.Kind, e.Outcome, e.Detail = api.EventRefusal, "refused", code.String()
	default:
		e.Outcome, e.Detail = "failed", code.String()
	}
	g.record(e)
}
