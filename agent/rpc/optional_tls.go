package rpc

import (
	"bytes"
	"io"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// tlsHandshake is the first byte that a TLS client sends.
const tlsHandshake = 0x16

// optionalTLS serves TLS beside plain HTTP/2. Health probes and callers with a token keep working when the agent enrols.
type optionalTLS struct {
	credentials.TransportCredentials
}

// ServerHandshake runs within gRPC's deadline for a new connection.
func (c optionalTLS) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, nil, err
	}
	conn = replayed{conn, io.MultiReader(bytes.NewReader(first), conn)}
	if first[0] == tlsHandshake {
		return c.TransportCredentials.ServerHandshake(conn)
	}
	return insecure.NewCredentials().ServerHandshake(conn)
}

// Clone implements credentials.TransportCredentials.
func (c optionalTLS) Clone() credentials.TransportCredentials {
	return optionalTLS{c.TransportCredentials.Clone()}
}

// replayed is a connection whose first byte is read again.
type replayed struct {
	net.Conn
	whole io.Reader
}

// Read implements net.Conn.
func (c replayed) Read(b []byte) (int, error) { return c.whole.Read(b) }
