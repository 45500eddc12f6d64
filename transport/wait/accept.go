package wait

import (
	"context"
	"errors"
	"net"
)

// Accept passes every connection from accept to handle, until the listener is closed. The caller closes it when ctx ends.
//
// Any other error, such as EMFILE, counts as temporary while ctx lives. Accept reports it to failed, pauses and tries again.
// first is true for the first failure of a series. Clients wait in the backlog meanwhile.
func Accept[C any](ctx context.Context, pauses Backoff, accept func() (C, error), handle func(C), failed func(err error, first bool)) {
	for first := true; ; {
		conn, err := accept()
		if err == nil {
			first = true
			pauses.Reset()
			handle(conn)
			continue
		}
		if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		failed(err, first)
		first = false
		if !Sleep(ctx, pauses.Next()) {
			return
		}
	}
}
