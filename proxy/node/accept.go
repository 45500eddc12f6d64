package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// ServeTunnel serves a TLS connection of a client or of another node.
func (n *Node) ServeTunnel(_ context.Context, socket *ingress.Conn) {
	conn := tls.Server(stream.Socket(socket.TCPConn), n.tls)
	err := conn.HandshakeContext(n.ctx)
	if name := conn.ConnectionState().NegotiatedProtocol; err == nil && (name == stream.ALPN || name == stream.ALPNSeal) {
		n.serveStreams(socket, conn)
		return
	}
	defer socket.Close()
	if err == nil {
		err = n.serveCommand(socket, conn)
	}
	n.log.Debug("a tunnel has closed", "source", socket.Source(), "error", err)
}

// ServePlain serves a stream connection without TLS.
func (n *Node) ServePlain(_ context.Context, socket *ingress.Conn) {
	n.serveStreams(socket, stream.Socket(socket.TCPConn))
}

// caller is the far end of a stream connection.
type caller struct {
	tunnel.Hello
	socket      *ingress.Conn
	login       *login // of a client
	user        *user
	fingerprint string        // of a node
	identity    *api.Identity // of a node; nil if it has shown its own key
	plain       bool
}

func (n *Node) serveStreams(socket *ingress.Conn, raw net.Conn) {
	from := caller{socket: socket}
	conn, err := stream.Accept(raw, func(hello []byte) ([]byte, error) {
		if err := json.Unmarshal(hello, &from.Hello); err != nil {
			return nil, fmt.Errorf("read the hello: %w", err)
		}
		switch from.Type {
		case tunnel.ConnectionNode:
			return n.identifyNode(&from, raw)
		case wire.ConnectionListen, wire.ConnectionTarget:
			return n.identifyClient(&from)
		}
		return nil, fmt.Errorf("unknown connection type %.64q", from.Type)
	})
	if err != nil {
		n.warn("connection", "refused a stream connection", "source", socket.Source(), "error", err)
		socket.Close()
		return
	}
	untie := func() bool { return false }
	if from.login != nil {
		untie = n.processes.tie(from.login, socket)
	}
	conn.OnClose(func() {
		untie()
		socket.Close()
	})
	socket.Established()
	from.plain = conn.Plain()
	ctx := n.ctx
	switch from.Type {
	case wire.ConnectionTarget:
		from.login.pools.put(from.listener(), conn)
		return
	case wire.ConnectionListen:
		ctx = from.admission()
	}
	release := socket.Retain()
	go func() { // leaves the large stack of the handshake behind
		defer release()
		err := n.streams.Serve(ctx, conn, func(s *stream.Stream, header, first []byte) { n.forward(&from, s, header, first) })
		n.log.Debug("a stream connection has closed", "terminal", from.TerminalID, "error", err)
	}()
}

// listener returns the client whose streams a target's connection carries, or "" for the target's shared connections.
func (c *caller) listener() string {
	if c.ClientID == "" {
		return ""
	}
	return c.TerminalID
}

// admission returns the context of the command tunnel of a client or a user.
func (c *caller) admission() context.Context {
	if c.user != nil {
		return c.user.ctx
	}
	return c.login.ctx
}

// identifyClient returns the key that the client or the user must prove.
func (n *Node) identifyClient(from *caller) ([]byte, error) {
	id := from.TerminalID
	if from.Type == wire.ConnectionTarget {
		id = cmp.Or(from.ClientID, id)
	} else if from.user = n.userOf(from.Hello); from.user != nil {
		return from.user.key, nil
	}
	if from.login = n.logins.get(id, from.ConnectionID); from.login == nil {
		return nil, fmt.Errorf("client %.64q has no such command tunnel at this node", id)
	}
	// A target without transfers may serve users. The node keeps only those of its connections that it has asked for.
	if from.Type == wire.ConnectionListen && !n.recheck(func() bool { return n.dir.HasTransfers(id) }) {
		return nil, fmt.Errorf("client %s has no port forwards", id)
	}
	return from.login.key, nil
}

// identifyNode returns the key that the node must prove. Inside TLS, the certificate replaces the key.
func (n *Node) identifyNode(from *caller, raw net.Conn) ([]byte, error) {
	var peer *api.Node
	var err error
	secure, encrypted := raw.(*tls.Conn)
	if !n.recheck(func() bool {
		if peer = n.dir.Node(from.TerminalID); peer == nil {
			err = fmt.Errorf("node %.64q is unknown", from.TerminalID)
		} else {
			err = nil
			if encrypted {
				from.identity, err = n.credentials.judge(secure.ConnectionState(), peer)
			}
		}
		return err == nil
	}) {
		return nil, err
	}
	from.fingerprint = peer.Fingerprint
	if encrypted {
		return nil, nil
	}
	if holder, ok := n.peers.keyHolders.Load(peer.NodeID); ok {
		from.identity = holder.(*api.Identity)
	}
	return n.peers.keyFor(peer.Fingerprint), nil
}
