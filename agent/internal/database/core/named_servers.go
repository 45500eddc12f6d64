package core

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
)

var dialer = resolve.Dialer{Net: net.Dialer{KeepAlive: 30 * time.Second}, Proves: true, Again: dialAgain}

// dialLocal connects to the agent's own server. While DNS fails, the last good address must still belong to this host.
func dialLocal(ctx context.Context, network, address string) (net.Conn, error) {
	conn, route, err := dialer.Dial(ctx, network, address)
	if err != nil || route.Failure == nil {
		return conn, err
	}
	if there := conn.RemoteAddr().(*net.TCPAddr).IP; there.IsLoopback() || there.Equal(conn.LocalAddr().(*net.TCPAddr).IP) {
		return conn, nil
	}
	_ = conn.Close() // nothing was sent
	return dialer.Net.DialContext(ctx, network, address)
}

// namedServer is what the agent knows of another server whose address is a host name.
type namedServer struct {
	identity string // as last read while the name resolved
	resolves bool   // at the latest login
}

// askIdentity reads more than the server_id, which servers of different host groups may share. MariaDB skips the comment.
const askIdentity = "SELECT CONCAT_WS(' ',@@server_id,@@hostname,@@port,@@datadir/*!80000 ,@@server_uuid*/)"

func (s *Server) namedServer(address string) (_ namedServer, known bool) {
	found, _ := s.named.Load(address)
	server, known := found.(namedServer)
	return server, known
}

// DialSource logs in to another server as replication would: with its account and its TLS. While DNS fails it uses the
// name's last good address, and refuses any other server there with ErrUnreachable.
func (s *Server) DialSource(ctx context.Context, host string, port uint16) (*Remote, error) {
	r, err := s.logInAsReplica(ctx, host, port)
	if err != nil || r.route.Address == "" {
		return r, err
	}
	address := Source{Host: host, Port: port}.Address()
	is, err := r.Value(ctx, "read its identity", askIdentity)
	switch was, known := s.namedServer(address); {
	case err != nil, r.route.Failure == nil:
	case !known:
		err = r.route.Failure
	case is != was.identity:
		err = fmt.Errorf("the name does not resolve, and another server answers at its last good address %s: %q instead of %q", r.route.Address, is, was.identity)
	}
	if err != nil {
		r.End()
		return nil, fmt.Errorf("connect to %s: %w: %w", address, ErrUnreachable, err)
	}
	s.named.Store(address, namedServer{identity: is, resolves: r.route.Failure == nil})
	return r, nil
}
