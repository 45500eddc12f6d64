//go:build linux && !portable

package relay

import (
	"context"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// slowConnect is far above the usual cost of a connect, and below the cost of a search through the local ports.
	slowConnect = time.Millisecond
	// laneStay is the number of quick connects in a row that empty a lane.
	laneStay = 32
)

// Lane keeps the slow connects of one group of relays from delaying other groups. The zero value is ready.
//
// The kernel searches for a free local port inside connect. That search takes milliseconds once half of the ports
// towards one target are in use or in TIME_WAIT. Such connects run in the background, one at a time.
type Lane struct {
	left atomic.Int32 // connects that still run in the background
	turn sync.Mutex
}

func (l *Lane) slow() bool { return l.left.Load() > 0 }

// connect notes whether the call was slow.
func (l *Lane) connect(to netip.AddrPort, eager bool) (descriptor, error) {
	began, slow := now(), l.slow()
	fd, err := connect(to, eager, slow)
	if now()-began >= slowConnect {
		l.left.Store(laneStay)
	} else if slow {
		l.left.Add(-1)
	}
	return fd, err
}

// connectInTurn waits for the earlier calls. Calls that are cancelled or late give up their turn, which bounds the wait.
func (l *Lane) connectInTurn(ctx context.Context, to netip.AddrPort, eager bool) (descriptor, error) {
	arrived := now()
	l.turn.Lock()
	defer l.turn.Unlock()
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case now()-arrived >= dialTimeout:
		return 0, os.ErrDeadlineExceeded
	}
	return l.connect(to, eager)
}
