package tunnel

import (
	"errors"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

// A report must fit the 16 KiB that a node holds for one tunnel, even if JSON escapes each byte of its errors.
const (
	portsPerReport = 8
	maxPortError   = 250
)

// note records an open port, or why the port is not open. It reports whether that is news.
func (l *listener) note(bound, problem string) bool {
	now := protocol.Port{Transfer: l.Transfer, Type: l.Type, Address: l.Address, Bound: bound, Error: clip.Head(problem, maxPortError)}
	if before := l.port.Load(); before != nil && *before == now {
		return false
	}
	l.port.Store(&now)
	l.client.news.announce()
	return true
}

// offerPorts hands the states of the ports to the goroutine that follows the login.
func (in *login) offerPorts(running map[protocol.Listen]*listener) {
	var ports []*protocol.Port
	for _, l := range running {
		if p := l.port.Load(); p != nil {
			ports = append(ports, p)
		}
	}
	in.ports.Store(&ports)
	in.portsChanged.raise()
}

// portNews returns the states that it has not returned before.
func (in *login) portNews() (news []protocol.Port) {
	ports := *in.ports.Load()
	for _, p := range ports {
		if !slices.Contains(in.reported, p) {
			news = append(news, *p)
		}
	}
	in.reported = ports
	return news
}

// reportPorts tells the node. An older node takes no report.
func (in *login) reportPorts(news []protocol.Port) error {
	for part := range slices.Chunk(news, portsPerReport) {
		if err := in.call(protocol.Listening, nil, protocol.Ports{Ports: part}, nil); errors.Is(err, api.ErrUnknownRequest) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}
