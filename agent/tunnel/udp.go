package tunnel

import (
	"github.com/zerokeeper/zero/transport/datagram"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

func (l *listener) serveUDP(network, address string) error {
	port, err := datagram.Listen(l.ctx, network, address)
	if err != nil {
		return err
	}
	defer l.hold(port.Addr(), port.Close)()
	c := l.client
	return port.Serve(l.ctx, datagram.Config{
		Admit: l.admit, Carry: l.carry, Go: c.tasks.Go, Files: c.files,
		Warn: func(message string) { c.report.warn(message, "transfer", l.Transfer) },
	})
}

// carry relays the datagrams of one visitor. It reports whether a stream has opened.
func (l *listener) carry(f *datagram.Flow) bool {
	s, in, err := l.open(protocol.Open{Source: f.Source().String()}, nil)
	if err != nil {
		return false
	}
	// A flow ends with its login. The visitor's next datagram then takes the new route.
	if err := stream.JoinPackets(in.flows, s, f); err != nil {
		l.client.report.log.Debug("a flow was reset", "transfer", l.Transfer, "visitor", f.Source(), "error", err)
	}
	return true
}
