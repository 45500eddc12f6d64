package resolve

import (
	"context"
	"net"
	"sync"
	"time"
)

// extraLife is how long each further attempt of connect waits. It bounds the sockets of one dial.
const extraLife = time.Second

// connect dials one IP address. The kernel repeats a lost SYN only after a second or more, so a dial that began while the network
// dropped packets would end long after its return. With Again, further attempts begin beside the first, which alone can fail the dial.
func (d Dialer) connect(ctx context.Context, network, address string) (net.Conn, error) {
	if d.Again <= 0 {
		return d.Net.DialContext(ctx, network, address)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	winner := make(chan net.Conn, 1)
	attempt := func(ctx context.Context) error {
		conn, err := d.Net.DialContext(ctx, network, address)
		if err != nil {
			return err
		}
		select {
		case winner <- conn:
			cancel()
		default:
			_ = conn.Close() // nothing was sent
		}
		return nil
	}
	var extras sync.WaitGroup
	extras.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(d.Again):
			}
			extras.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, extraLife)
				defer cancel()
				_ = attempt(ctx) // the first attempt reports the failure
			})
		}
	})
	err := attempt(ctx)
	cancel()
	extras.Wait()
	select {
	case conn := <-winner:
		return conn, nil
	default:
		return nil, err
	}
}
