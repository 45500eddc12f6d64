package simnet

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

const (
	firstRetransmission = 200 * time.Millisecond // as in Linux, which doubles it each time
	dialAgain           = 100 * time.Millisecond // as in zero's programs
)

// Path is one direction between two hosts of a bubble. It can drop packets: a write then arrives with TCP's first retransmission
// after the gap.
type Path struct {
	Delay time.Duration
	until atomic.Int64 // the gap's end in Unix nanoseconds
}

// Drop begins a gap.
func (p *Path) Drop(d time.Duration) { p.until.Store(time.Now().Add(d).UnixNano()) }

func (p *Path) gapLeft() time.Duration { return time.Until(time.Unix(0, p.until.Load())) }

// Blocked implements Link.
func (*Path) Blocked() bool { return false }

// Transit implements Link.
func (p *Path) Transit(int) (sending, delay time.Duration) {
	for left := p.gapLeft(); delay < left; {
		delay += delay + firstRetransmission
	}
	return 0, delay + p.Delay
}

// DialOver is Dial over two paths.
func DialOver(ctx context.Context, address string, there, back *Path) (net.Conn, error) {
	for dropped := true; dropped; {
		pause := there.Delay + back.Delay
		dropped = max(there.gapLeft(), back.gapLeft()) > 0
		if dropped {
			pause = dialAgain
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		}
	}
	conn, err := dial(ctx, address, there, back)
	if err != nil {
		return nil, err
	}
	return lingering{conn.(*Conn)}, nil
}

type lingering struct{ *Conn }

// SetLinger with 0 loses what the peer has not read. Close must follow.
func (c lingering) SetLinger(seconds int) error {
	if seconds == 0 {
		c.out.reset()
	}
	return nil
}
