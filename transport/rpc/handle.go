package rpc

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Request is a request with its decoded body.
type Request[B any] struct {
	Body       B
	Raw        *wire.Request
	Caller     wire.Principal
	AnswerMeta wire.Meta // the handler may set it; sent only on success
}

// None is an answer without data.
type None struct{}

// Text is an answer that is sent as it is.
type Text string

// Handle makes a wire handler from f. The fields in required must be in the body.
// Only the given roles may call; no roles means every role. zero's own requests give none, because package access judges them.
// The answer is sent as JSON, unless it is nil, [None], [Text] or a [wire.StreamFunc].
func Handle[B, A any](f func(context.Context, *Request[B]) (A, error), required []string, roles ...string) wire.Handler {
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		r := &Request[B]{Raw: req, Caller: wire.PrincipalFrom(ctx)}
		if len(roles) > 0 && !slices.Contains(roles, r.Caller.Role) {
			return nil, Forbidden(req, r.Caller)
		}
		if err := decode(ctx, req, required, &r.Body); err != nil {
			return nil, err
		}
		answer, err := f(ctx, r)
		if err != nil {
			return nil, err
		}
		resp := &wire.Response{Meta: r.AnswerMeta}
		switch a := any(answer).(type) {
		case nil, None:
		case Text:
			resp.Data = []byte(a)
		case wire.StreamFunc:
			resp.Stream = a
		default:
			if resp.Data, err = json.Marshal(answer); err != nil {
				return nil, fmt.Errorf("%s: encode the answer: %w", req.Name, err)
			}
		}
		return resp, nil
	}
}

// Forbidden is the error for a caller that may not send req.
func Forbidden(req *wire.Request, caller wire.Principal) error {
	return api.Errorf(api.Forbidden, "%s: not for the role %q", req.Name, caller.Role)
}

// largeBody is the size in bytes from which a body waits for one of the decoders.
const largeBody = 64 << 10

// decoders limits the decoding of large bodies to half of the processors.
// Hundreds at once would starve leases, heartbeats and Raft for seconds.
var decoders = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

func decode(ctx context.Context, req *wire.Request, required []string, into any) error {
	if len(req.Body) >= largeBody {
		select {
		case decoders <- struct{}{}:
			defer func() { <-decoders }()
		case <-ctx.Done():
			return api.Errorf(api.Busy, "%s: too many large requests came before it", req.Name)
		}
	}
	return api.Decode(req.Name, req.Body, required, into)
}
