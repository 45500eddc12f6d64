package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// maxHops ends a loop between nodes that disagree about an owner.
	maxHops = 2
	// routePatience is how long a stream's first node waits for a target that is between two logins.
	routePatience = api.NodeTTL + time.Second
	// awayAfter is how long a target may be offline before its visitors are refused without a wait.
	// It is generous, because the keepers' clock gives its start.
	awayAfter = 30 * time.Second
)

func refusal(code stream.Code, format string, args ...any) error {
	return &stream.Refusal{Code: code, Reason: fmt.Sprintf(format, args...)}
}

// forward serves a stream from a listener or from another node.
func (n *Node) forward(from *caller, in *stream.Stream, header, first []byte) {
	n.metrics.running.Add(1)
	f, out, err := n.nextLeg(from, header, first)
	if err != nil {
		in.Fail(err)
		n.metrics.running.Add(-1)
		return
	}
	release, meter := from.socket.Retain(), stream.Meter{In: n.metrics.toTarget, Out: n.metrics.fromTarget}
	done := func(err error) {
		if err != nil {
			n.log.Debug("a stream was reset", "transfer", f.ID, "error", err)
		}
		n.metrics.running.Add(-1)
		release()
	}
	if f.Kind != api.TransferUDP {
		if stream.Forward(f.ctx, in, out.Stream, meter, done) {
			n.metrics.sealed.Add(1)
		}
		return
	}
	// A UDP stream ends with its route, so that the next datagram finds the new route.
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	defer context.AfterFunc(out.route, cancel)()
	if from.login != nil {
		defer context.AfterFunc(from.login.ctx, cancel)()
	}
	done(stream.Bridge(ctx, in, out.Stream, meter))
}

// nextLeg checks a stream, and opens its continuation.
func (n *Node) nextLeg(from *caller, header, first []byte) (*flow, *leg, error) {
	f, open, err := n.permit(from, header)
	if err != nil {
		n.metrics.opened(err)
		n.warn("permit", "refused a stream", "terminal", from.TerminalID, "error", err)
		return nil, nil, err
	}
	out, err := n.open(f.ctx, f, open, first)
	return f, out, err
}

// permit decides whether the caller may open the stream. A foreign transfer gets the same answer as a missing one.
func (n *Node) permit(from *caller, header []byte) (f *flow, open tunnel.Open, err error) {
	if open, err = tunnel.DecodeOpen(header); err != nil {
		return nil, open, refusal(stream.Failed, "%v", err)
	}
	if from.user != nil {
		return n.permitUser(from, open.Address)
	}
	if from.login != nil {
		open.Hops = 0
		if from.login.ctx.Err() != nil || from.login.registration != n.registration.current() || n.registration.fenced(n.registration.now()) {
			return nil, open, refusal(stream.Moved, "the login at node %s is no longer confirmed", n.cfg.ID)
		}
	} else if peer := n.dir.Node(from.TerminalID); peer == nil || peer.Fingerprint != from.fingerprint {
		return nil, open, refusal(stream.Forbidden, "node %s was removed", from.TerminalID)
	} else if from.identity != nil && n.cfg.Trust.Check(*from.identity) != nil {
		return nil, open, refusal(stream.Forbidden, "node %s is revoked", from.TerminalID)
	}
	if !n.recheck(func() bool { f = n.flows.get(open.Transfer); return f != nil && from.mayOpen(f.Transfer, open) }) {
		return nil, open, refusal(stream.Forbidden, "%s has no port forward %.64q for this connection", from.TerminalID, open.Transfer)
	}
	return f, open, nil
}

func (c *caller) mayOpen(t *api.Transfer, open tunnel.Open) bool {
	switch {
	case c.plain && !t.Plain:
		return false
	case c.login != nil:
		return t.ListenClientID == c.login.ClientID
	}
	return t.Index == open.Created
}

// open admits the visitor, and opens a stream to the transfer's target. Only socks5 lets the listener choose the address.
func (n *Node) open(ctx context.Context, f *flow, open tunnel.Open, first []byte) (*leg, error) {
	if err := n.admitStream(f, open); err != nil {
		return nil, err
	}
	open.Transfer, open.Created, open.Network = f.ID, f.Index, "tcp"
	if f.Kind == api.TransferUDP {
		open.Network = "udp"
	}
	if f.Kind != api.TransferSOCKS5 {
		open.Address = f.TargetAddr
	}
	deadline := time.Now().Add(stream.OpenTimeout)
	s, err := n.attempt(ctx, f, open, first, false)
	if mayRepeat(err, first) || codeOf(err) == stream.Offline {
		ctx, cancel := context.WithDeadline(ctx, deadline) // the opener has left by then
		defer cancel()
		s, err = n.retry(ctx, f, open, first)
	}
	n.metrics.opened(err)
	if err != nil {
		n.warn("transfer "+f.ID, "cannot open a stream", "transfer", f.ID, "target", f.TargetClientID, "source", open.Source, "error", err)
		return nil, err
	}
	n.metrics.toTarget(len(first))
	return s, nil
}

// retry repeats an open with the leader's rows. Only the stream's first node keeps trying.
func (n *Node) retry(ctx context.Context, f *flow, open tunnel.Open, first []byte) (*leg, error) {
	start := time.Now()
	n.catchUp(ctx)
	pauses := wait.Backoff{Min: 5 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		s, err := n.attempt(ctx, f, open, first, true)
		hopeful := mayRepeat(err, first) || codeOf(err) == stream.Offline && n.mayReturn(f.TargetClientID)
		if !hopeful || open.Hops > 0 || time.Since(start) > routePatience || !wait.Sleep(ctx, pauses.Next()) {
			return s, err
		}
	}
}

// mayReturn reports whether a client is online or has just left, as for a restart or a dropped line.
func (n *Node) mayReturn(clientID string) bool {
	c := n.dir.Client(clientID)
	return c != nil && (c.Login != nil || time.Since(c.Since) < awayAfter)
}

// mayRepeat reports whether a failed open may succeed on a newer route, and cannot deliver a byte twice.
func mayRepeat(err error, first []byte) bool {
	if r, ok := errors.AsType[*stream.Refusal](err); ok {
		return r.Code == stream.Moved
	}
	return err != nil && (len(first) == 0 || errors.Is(err, stream.ErrNotOpened))
}

func codeOf(err error) stream.Code {
	if r, ok := errors.AsType[*stream.Refusal](err); ok {
		return r.Code
	}
	return stream.Failed
}

// attempt opens the stream once, at the target or at the next node.
func (n *Node) attempt(ctx context.Context, f *flow, open tunnel.Open, first []byte, again bool) (*leg, error) {
	if n.registration.fenced(n.registration.now()) {
		return nil, refusal(stream.Moved, "node %s was paused and waits for the keepers", n.cfg.ID)
	}
	first, err := f.announced(open, first) // not in open, because a header alone does not forbid a repeat
	if err != nil {
		return nil, err
	}
	var next string
	if target := n.dir.Client(f.TargetClientID); target != nil && target.Login != nil {
		if l := n.logins.get(target.ClientID, target.Login.ConnectionID); l != nil {
			open.Epoch = target.Login.Epoch
			return l.pools.of(f.ListenClientID).open(ctx, f.Plain, open.Encode(), first)
		}
		next = target.Login.NodeID
	}
	if again && open.Hops == 0 && n.registration.silence() > doubtAfter {
		// This node may be isolated from the keepers. Another node then knows the owner.
		if others := n.others(); len(others) > 0 {
			next = others[rand.N(len(others))].NodeID
		}
	}
	switch {
	case next == "":
		return nil, refusal(stream.Offline, "the target %s of port forward %s is offline", f.TargetTunnelID, f.ID)
	case next == n.cfg.ID, open.Hops >= maxHops, open.Hops > 0 && !again:
		return nil, refusal(stream.Moved, "the target %s is not connected to node %s", f.TargetTunnelID, n.cfg.ID)
	}
	peer := n.peers.get(next)
	if peer == nil {
		return nil, refusal(stream.Moved, "node %s is offline", next)
	}
	open.Hops++
	return peer.open(ctx, f.Plain, open.Encode(), first)
}
