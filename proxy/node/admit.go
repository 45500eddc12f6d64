package node

import (
	"net/netip"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// A stream's first node applies the transfer's rules for visitors. The rules thus hold with clients of any version.

// admit checks a visitor's address and logs it.
func (n *Node) admit(f *flow, visitor netip.AddrPort) error {
	if !f.networks.Admit(visitor.Addr()) {
		n.flows.visitors.Refused(n.log, f.ID, visitor)
		n.metrics.streams.WithLabelValues(resultRefused).Inc()
		return refusal(stream.Forbidden, "port forward %s admits no visitor from %s", f.ID, visitor.Addr())
	}
	n.flows.visitors.Admitted(n.log, f.ID, visitor)
	return nil
}

// admitStream is admit for a stream that begins at this node. The visitor of an http transfer was admitted with its request.
func (n *Node) admitStream(f *flow, open tunnel.Open) error {
	if open.Hops > 0 || f.Kind == api.TransferHTTP {
		return nil
	}
	return n.admit(f, tunnel.ParseAddress(open.Source))
}

// announced puts the transfer's PROXY header before the first bytes of a stream that begins at this node.
func (f *flow) announced(open tunnel.Open, first []byte) ([]byte, error) {
	if f.ProxyProtocol == 0 || open.Hops > 0 {
		return first, nil
	}
	local := tunnel.ParseAddress(open.Local)
	if !local.IsValid() {
		local = tunnel.ParseAddress(f.ListenAddr)
	}
	header, err := ingress.ProxyHeader(f.ProxyProtocol, tunnel.ParseAddress(open.Source), local)
	if err != nil {
		return nil, refusal(stream.Failed, "%v", err)
	}
	return append(header, first...), nil
}

// openOf describes a visitor at the frame port.
func openOf(socket *ingress.Conn) tunnel.Open {
	return tunnel.Open{Source: socket.Source().String(), Local: socket.Local().String()}
}
