package wire

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/zerokeeper/zero/transport/api"
)

// Ping names the keepalive request. An [Invoker] answers it without calling its handler.
const Ping = "Ping"

// Request is a request or one-way call as a Handler sees it.
type Request struct {
	Name   string
	Meta   Meta
	Body   []byte // the handler may keep it
	OneWay bool
}

// Response is an answer.
type Response struct {
	Data []byte // at most MaxAnswer
	Meta Meta
	// Stream, if it is set, produces the data after the handler returned, for as long
	// as it takes. The caller uses [Invoker.Stream].
	Stream StreamFunc
}

// Handler answers a request. ctx ends at the request's deadline, on the caller's cancel, or with the connection.
// [FromContext] and [PrincipalFrom] identify the caller. An error is sent with its [api.CodeOf], and an
// [api.Error] also with its data. Returning nil, nil sends an empty answer. A handler must not call
// [Invoker.Close] or [Invoker.Drain] on its own invoker. Stop is allowed.
type Handler func(ctx context.Context, req *Request) (*Response, error)

// Handlers finds the handler of a request by its name. It must not change while
// it is in use.
type Handlers map[string]Handler

// Serve dispatches by name. An unknown request gets [api.UnknownRequest]; an unknown one-way call is dropped and
// counted.
func (h Handlers) Serve(ctx context.Context, req *Request) (*Response, error) {
	handle, ok := h[req.Name]
	if !ok {
		return nil, api.Errorf(api.UnknownRequest, "unknown request %q", req.Name)
	}
	return handle(ctx, req)
}

// Principal is the peer's identity, as its Hello, token or certificate established it.
type Principal struct {
	Role           string
	ID             string // also the terminal id
	ConnectionType string // command, listen, target; empty for a caller that is not called back
	Auth           string // how it was proved: empty (claimed only), "token" or "tls"
	Hello          api.HelloRequest
	Remote         net.Addr
	TLS            *tls.ConnectionState // nil without TLS
	Identity       *api.Identity        // what the peer's certificate of the fleet proves; nil without one
	Order          uint64               // rises with every Hello that a server accepts; 0 for a connection that was dialled
}

// Values of [api.MetaConnectionType] in a Hello.
const (
	ConnectionCommand = "command"
	ConnectionListen  = "listen"
	ConnectionTarget  = "target"
)

type contextKey struct{}

// FromContext is the invoker over which the handler's request came, nil outside
// of handlers.
func FromContext(ctx context.Context) *Invoker {
	inv, _ := ctx.Value(contextKey{}).(*Invoker)
	return inv
}

// PrincipalFrom returns the sender of the handler's request; zero outside handlers.
func PrincipalFrom(ctx context.Context) Principal {
	if inv := FromContext(ctx); inv != nil {
		return inv.Principal()
	}
	return Principal{}
}
