package supervise

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Action is what the agent or an operator asks of a running supervisor.
type Action string

// After Stop, the server stays down until Start, or until the container restarts.
const (
	Start Action = "start"
	Stop  Action = "stop"
)

const (
	messageTimeout = 10 * time.Second
	messageSize    = 16 << 10
	orderTimeout   = serverStopLimit + 2*handOverLimit
)

// order is an action on its way to keepServer.
type order struct {
	action  Action
	outcome chan error
}

// Ask has the volume's supervisor start or stop the server. Each side sends one JSON string: the action, and the error's text.
func Ask(ctx context.Context, v Volume, action Action) error {
	conn, err := net.DialTimeout("unix", v.controlSocket(), messageTimeout)
	if err != nil {
		return fmt.Errorf("no `zeroagent supervise` answers for the volume %s: %w: run this in the database container, with its --volume", v, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var failure string
	if err := errors.Join(send(conn, action), receive(conn, &failure, orderTimeout)); err != nil {
		return fmt.Errorf("ask `zeroagent supervise` to %s the server: %w", action, err)
	}
	if failure != "" {
		return errors.New(failure)
	}
	return nil
}

func send(conn net.Conn, text any) error {
	return errors.Join(conn.SetDeadline(time.Now().Add(messageTimeout)), json.NewEncoder(conn).Encode(text))
}

func receive(conn net.Conn, text any, timeout time.Duration) error {
	return errors.Join(conn.SetDeadline(time.Now().Add(timeout)), json.NewDecoder(io.LimitReader(conn, messageSize)).Decode(text))
}

// listen takes one order at a time, and refuses them once ctx has ended.
func (s *supervisor) listen(ctx context.Context) (_ <-chan order, stop func(), _ error) {
	if err := os.RemoveAll(s.Volume.controlSocket()); err != nil {
		return nil, nil, err
	}
	listener, err := net.Listen("unix", s.Volume.controlSocket())
	if err != nil {
		return nil, nil, err
	}
	orders := make(chan order)
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			conn, err := listener.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				err = errors.Join(answer(ctx, conn, orders), conn.Close())
			}
			if err != nil {
				s.Log.Warn("a request to start or stop the server got no answer", "error", err)
				wait.Sleep(context.WithoutCancel(ctx), startLook)
			}
		}
	})
	return orders, func() { listener.Close(); loop.Wait() }, nil
}

func answer(ctx context.Context, conn net.Conn, orders chan<- order) error {
	o := order{outcome: make(chan error, 1)}
	if err := receive(conn, &o.action, messageTimeout); err != nil {
		return err
	}
	if o.action != Start && o.action != Stop {
		return send(conn, fmt.Sprintf("%q is neither start nor stop", o.action))
	}
	select {
	case orders <- o:
	case <-ctx.Done():
		return send(conn, "the container is stopping")
	}
	if err := <-o.outcome; err != nil {
		return send(conn, err.Error())
	}
	return send(conn, "")
}
