package access

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Guard serves the handlers to the callers that judge accepts. A request without a handler gets api.UnknownRequest,
// whoever sends it. Guard logs each refusal, also a handler's own. The handlers may still grow until the first request.
func Guard(judge func(wire.Principal, string) error, handlers wire.Handlers, log hclog.Logger) wire.Handler {
	refusals := NewRefusals(log)
	return func(ctx context.Context, req *wire.Request) (resp *wire.Response, err error) {
		caller := wire.PrincipalFrom(ctx)
		if handlers[req.Name] != nil {
			err = judge(caller, req.Name)
		}
		if err == nil {
			resp, err = handlers.Serve(ctx, req)
		}
		if code, _ := api.CodeOf(err); code == api.Forbidden || code == api.PlainRefused {
			refusals.Log(req.Name, caller, err)
		}
		return resp, err
	}
}

// Bounds of the log of refusals.
const (
	refusalPeriod = time.Minute
	maxRefusals   = 64 // lines in one period
)

// Refusals logs why callers were refused: once a minute for each caller and request, and at most 64 lines a minute.
type Refusals struct {
	log hclog.Logger

	mu     sync.Mutex
	since  time.Time
	logged map[refusal]bool
}

type refusal struct{ request, role, name, host string }

// NewRefusals returns a log of refusals. A nil logger is quiet.
func NewRefusals(log hclog.Logger) *Refusals {
	if log == nil {
		log = hclog.NewNullLogger()
	}
	return &Refusals{log: log, logged: map[refusal]bool{}}
}

// Log notes that the caller's request was refused with err.
func (r *Refusals) Log(request string, caller wire.Principal, err error) {
	key := refusal{request: request, role: caller.Role, name: caller.ID}
	if tcp, ok := caller.Remote.(*net.TCPAddr); ok {
		key.host = tcp.IP.String()
	}
	if r.first(key) {
		r.log.Warn("refused a request", "request", request, "role", caller.Role, "name", caller.ID, "certificate", caller.Identity != nil,
			"from", caller.Remote, "reason", err)
	}
}

func (r *Refusals) first(key refusal) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= refusalPeriod {
		r.since = time.Now()
		clear(r.logged)
	}
	if r.logged[key] || len(r.logged) >= maxRefusals {
		return false
	}
	r.logged[key] = true
	return true
}
