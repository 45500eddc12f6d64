package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/datagram"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

const tooManyStreams = "refusing a connection: streams hold half of the limit of open files; raise that limit"

// offerTarget dials one connection over which the node opens streams.
func (c *Client) offerTarget(in *login, demand protocol.Demand) {
	if !c.files.Take(streamFiles) {
		c.report.warn(tooManyStreams)
		return
	}
	c.tasks.Go(func() {
		hello := protocol.Hello{Type: wire.ConnectionTarget, TerminalID: in.clientID}
		if demand.TerminalID != "" {
			hello.TerminalID, hello.ClientID = demand.TerminalID, in.clientID
		}
		conn, err := in.dialStreams(in.ctx, hello, demand.Plain)
		if err != nil {
			c.files.Give(streamFiles)
			if in.ctx.Err() == nil {
				c.report.warn("cannot make a connection for streams", "node", in.NodeID, "error", err)
			}
			return
		}
		conn.OnClose(func() { c.files.Give(streamFiles) })
		err = c.server.Serve(in.ctx, conn, func(s *stream.Stream, header, first []byte) { c.serveTarget(in, s, header, first) })
		c.report.log.Trace("a connection for streams ended", "node", in.NodeID, "error", err)
	})
}

func (c *Client) serveTarget(in *login, s *stream.Stream, header, first []byte) {
	in.use.raise()
	open, err := protocol.DecodeOpen(header)
	var conn net.Conn
	if err == nil {
		conn, err = c.dialTarget(in, open)
	}
	if err != nil {
		c.report.warn("refusing a stream", "transfer", open.Transfer, "target", open.Address, "visitor", open.Source, "error", err)
		s.Fail(err)
		return
	}
	c.report.delivered.Admitted(c.report.log, open.Transfer, protocol.ParseAddress(open.Source), "target", open.Address, "via", conn.LocalAddr())
	c.tasks.Add(1) // a parked stream outlives this call
	done := func(err error) {
		if errors.Is(err, syscall.ECONNREFUSED) { // the visitor sees only silence
			c.report.warn("the target's UDP port is closed", "transfer", open.Transfer, "target", open.Address)
		} else if err != nil {
			c.report.log.Debug("a stream was reset", "transfer", open.Transfer, "visitor", open.Source, "error", err)
		}
		c.tasks.Done()
	}
	switch conn := conn.(type) {
	case *net.TCPConn:
		attachTarget(c.ctx, s, conn, first, done)
	case *net.UDPConn:
		conn.SetReadBuffer(datagram.SocketBuffer)
		done(stream.JoinPackets(in.ctx, s, conn))
	}
}

// dialTarget connects to the target that a stream asks for, if the login is current and the policy allows it. Every error
// is a *stream.Refusal, which tells the other side why.
func (c *Client) dialTarget(in *login, open protocol.Open) (net.Conn, error) {
	if open.Epoch != in.Epoch || in.goodbye.Load() != nil {
		return nil, &stream.Refusal{Code: stream.Moved, Reason: fmt.Sprintf("the target's login with epoch %d has ended", open.Epoch)}
	}
	conn, err := c.policy.dial(c.ctx, open.Network, open.Address)
	switch {
	case errors.Is(err, relay.ErrForbidden):
		return nil, &stream.Refusal{Code: stream.Forbidden, Reason: err.Error()}
	case err != nil:
		return nil, unreachable(err)
	}
	return conn, nil
}

func attachTarget(ctx context.Context, s *stream.Stream, conn *net.TCPConn, first []byte, done func(error)) {
	if len(first) > 0 {
		conn.SetWriteDeadline(time.Now().Add(callTimeout))
		if _, err := relay.Direct(conn).Write(first); err != nil {
			relay.Reset(conn)
			s.Fail(err)
			done(err)
			return
		}
		conn.SetWriteDeadline(time.Time{})
	}
	stream.Attach(ctx, s, conn, stream.Meter{}, done)
}
