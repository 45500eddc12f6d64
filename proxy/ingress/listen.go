package ingress

import (
	"context"
	"net"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wire"
)

// expressSize bounds a frame for Config.Express, in bytes.
const expressSize = 1 << 10

// Listen opens a port for [Server.Serve].
func Listen(ctx context.Context, address string) (net.Listener, error) {
	ln, err := relay.Listen(ctx, address)
	if err != nil {
		return nil, err
	}
	return ln, nil
}

// Arrival is a connection whose whole frame of op 1 has arrived before its accept.
type Arrival struct {
	relay.Bare
	Frame   []byte // still unread; valid only during the call of Config.Express
	More    bool   // further bytes have arrived
	Release func() // returns the closed socket's descriptor to the budget
}

// acceptor takes the connections of one listener.
type acceptor struct {
	server *Server
	ln     net.Listener
	buffer [expressSize]byte
}

// next returns the next connection that Config.Express has not taken.
func (a *acceptor) next() (_ *Conn, err error) {
	var tcp net.Conn
	var silent bool
	if port, ok := a.ln.(*relay.Listener); ok {
		tcp, err = port.AcceptUnless(func(socket relay.Bare) bool {
			head := socket.Peek(a.buffer[:])
			silent = len(head) == 0
			return a.server.express(socket, head)
		})
	} else {
		tcp, err = a.ln.Accept()
	}
	if err != nil {
		return nil, err
	}
	socket := tcp.(*net.TCPConn)
	return &Conn{TCPConn: socket, peer: peer{socket: socket}, server: a.server, silent: silent}, nil
}

// express reports whether Config.Express has taken the socket.
func (s *Server) express(socket relay.Bare, head []byte) bool {
	frame, err := wire.ParseHeader(head)
	size := wire.HeaderSize + frame.PayloadLen
	if s.cfg.Express == nil || err != nil || frame.Op != wire.OpTraffic || size > len(head) || !s.takeFile() {
		return false
	}
	s.Counters.Open.Add(1)
	taken := s.cfg.Express(Arrival{socket, head[:size], len(head) > size, s.release})
	if !taken {
		s.release()
	}
	return taken
}
