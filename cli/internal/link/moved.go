package link

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	// nameLook is the pause between two lookups of the name behind a new connection.
	nameLook = 3 * time.Second
	// staleMost is how long a DNS cache is taken to give a name's former address.
	staleMost = 5 * time.Minute
)

// whileNamed makes a connection to a keeper outdated when its name leads elsewhere. Restarted pods may swap their addresses, so a
// cached answer can lead to another keeper of the fleet. A client would keep that connection, and never reach the one that it means.
func (n Network) whileNamed(address string, d transport.Dialled) transport.Dialled {
	host, _, _ := net.SplitHostPort(cmp.Or(n.Relays[address], address))
	if _, err := netip.ParseAddr(host); err == nil || d.Outdated == nil {
		return d
	}
	if remote, ok := d.Conn.RemoteAddr().(*net.TCPAddr); ok {
		d.Outdated = orMoved(d.Outdated, func(ctx context.Context) bool {
			answer, err := resolve.Lookup(ctx, host)
			return err == nil && answer.Failure == nil && !slices.Contains(answer.Addrs, remote.AddrPort().Addr().Unmap())
		})
	}
	return d
}

// orMoved extends a transport.Dialled.Outdated, which must be safe to call again, by a check of the name.
func orMoved(outdated func(context.Context) error, moved func(context.Context) bool) func(context.Context) error {
	return func(ctx context.Context) error {
		for range staleMost / nameLook {
			pause, cancel := context.WithTimeout(ctx, nameLook)
			err := outdated(pause)
			over := pause.Err() != nil && ctx.Err() == nil
			cancel()
			if !over {
				return err
			}
			if moved(ctx) {
				return nil
			}
		}
		return outdated(ctx)
	}
}
