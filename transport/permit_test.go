package transport

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// A stranger's frames of op 0 must not keep the fleet's own connections out.
func TestRefusedConnectionsMakeRoom(t *testing.T) {
	_, frames := loadGolden(t)
	query := frames["agent_query_request"]
	var callers atomic.Int32
	_, address := startServer(t, ServerConfig{Agent: new(sections), MaxConns: 2, Patience: 1, Permit: func(net.Conn) SectionPermit {
		if callers.Add(1) == 2 {
			return func([]byte, bool) error { return api.ErrForbidden }
		}
		return func([]byte, bool) error { return nil }
	}})
	var conns []net.Conn
	for i := range 3 {
		conns = append(conns, dialTo(t, address))
		write(t, conns[i], query)
		readReply(t, conns[i])
	}
	wantClosed(t, conns[1])
	wantClosed(t, dialTo(t, address))
	write(t, conns[0], query)
	readReply(t, conns[0])
}
