package proxy

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
)

const (
	// loginTrips bounds the round trips of a probe: TCP, TLS, a full authentication and the questions.
	loginTrips = 10
	// keepFrom is the round-trip time from which the probes of the primary keep their connection. Below it, a login costs
	// little time, shows a refusal sooner, and leaves the server's max_connections to the clients.
	keepFrom = 5 * time.Millisecond
	// keptFor is how long that connection serves. Only a new login shows that the server refuses logins.
	keptFor = time.Second
)

// loginTime is what the distance to a server adds to the timeout of a login.
func (g *group) loginTime(address string) time.Duration { return loginTrips * g.distances.To(address) }

// keptProbe probes a distant primary over the connection of its last login. One goroutine uses it.
type keptProbe struct {
	group *group
	logIn func(ctx context.Context, address string, keep func(*mysql.ProbeConn)) error

	conn    *mysql.ProbeConn // nil: none
	address string
	since   time.Time
}

// probe follows a broken connection with a login at once, which tells a crash from a KILL.
func (k *keptProbe) probe(ctx context.Context, address string) error {
	if k.conn != nil && k.address == address && time.Since(k.since) < keptFor {
		if is, err := k.conn.Probe(ctx); err == nil {
			k.group.noteProbe(address, nil)
			k.group.readOnly.Store(address, is.ReadOnly)
			return nil
		}
	}
	k.close()
	err := k.logIn(ctx, address, func(conn *mysql.ProbeConn) { k.conn, k.address, k.since = conn, address, time.Now() })
	if err != nil || k.group.distances.To(address) < keepFrom {
		k.close()
	}
	return err
}

func (k *keptProbe) close() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}

// mayBeGap reports whether a probe failed as it does during a gap in the network. A refused connection has crossed the network.
func mayBeGap(err error) bool {
	if e, is := errors.AsType[net.Error](err); is && e.Timeout() {
		return true
	}
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
