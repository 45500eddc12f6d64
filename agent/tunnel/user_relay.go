package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/wait"
)

// maxLocal bounds the local connections. Further ones wait in the listener's queue.
const maxLocal = 4096

// Pipe relays one connection, until the target has closed it.
// A read of in cannot be interrupted, so its goroutine may last until the process ends.
func (u *User) Pipe(ctx context.Context, in io.Reader, out io.Writer) error {
	s, err := u.open(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	context.AfterFunc(ctx, func() { s.Close() })
	go func() {
		if _, err := io.Copy(s, in); err != nil {
			abort(err) // the target must not take a part of the input for the whole
			return
		}
		_ = s.CloseWrite() // a broken stream also fails the read below
	}()
	if _, err = io.Copy(out, s); err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Serve relays the connections of ln, and closes ln. It returns nil when ctx ends, and an error once the auth code is no longer valid.
func (u *User) Serve(ctx context.Context, ln *net.TCPListener, log hclog.Logger) error {
	serving, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	context.AfterFunc(serving, func() { ln.Close() })
	var relays sync.WaitGroup
	slots := make(chan struct{}, maxLocal)
	admit := func(local *net.TCPConn) {
		slots <- struct{}{}
		relays.Go(func() {
			defer func() { <-slots }()
			if err := u.forward(serving, local); errors.Is(err, api.ErrUnauthenticated) {
				stop(err)
			} else if err != nil && serving.Err() == nil {
				log.Warn("cannot reach the target", "error", err)
			}
		})
	}
	wait.Accept(serving, wait.Backoff{Min: time.Second, Max: time.Second}, ln.AcceptTCP, admit, func(err error, _ bool) {
		log.Warn("cannot accept a connection", "error", err)
	})
	relays.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(serving)
}

// forward returns an error only if the stream did not open. The local program sees any later failure as a reset.
func (u *User) forward(ctx context.Context, local *net.TCPConn) error {
	s, err := u.open(ctx)
	if err != nil {
		relay.Reset(local)
		return err
	}
	_ = stream.Join(ctx, s, local, stream.Meter{})
	return nil
}
