package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// directLook is the pause between two tries of the direct route while a follower relays.
	directLook = time.Second
	// directProofs is how many of them must pass in a row, so that a link that comes and goes is not used.
	directProofs = 2
	// otherKeeperLook is the pause after another keeper has answered. A balancer may lead to the wanted one later.
	otherKeeperLook = 30 * time.Second
)

var errNoRelay = errors.New("it does not relay to that leader")

// route is a way to a keeper.
type route struct {
	address string
	member  string    // the keeper's id, if known
	via     *follower // nil: direct
}

// follower is a keeper that has agreed to relay.
type follower struct {
	name, address string
	conn          net.Conn // leads to the leader; nil once it is taken
}

// discard closes the connection of a route that was not taken.
func (r route) discard() {
	if r.via != nil && r.via.conn != nil {
		r.via.conn.Close()
	}
}

// askRoute asks a keeper for a route to the leader of the newest known term: that keeper itself, or its relay.
// The address is empty if it offers none. wish is the value of metaRelay.
func (c *Client) askRoute(ctx context.Context, address, wish string) (route, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.DialTimeout) // the follower dials too
	defer cancel()
	var meta wire.Meta
	if c.cfg.DialOver != nil {
		meta = meta.With(metaRelay, wish)
	}
	d, answer, err := c.open(ctx, route{address: address}, greeting{meta: meta})
	if err != nil {
		return route{}, err
	}
	current := answer.MemberID != "" && answer.Leader.Term >= c.guide.known().Term
	if current && answer.Relays && c.cfg.DialOver != nil {
		via := &follower{name: answer.Name, address: address, conn: carried{d.Conn, d.Conn.RemoteAddr()}}
		return route{address: answer.Leader.Address, member: answer.Leader.ID, via: via}, nil
	}
	d.Conn.Close()
	if current && answer.Leader.ID == answer.MemberID {
		return route{address: address, member: answer.MemberID}, nil
	}
	return route{}, nil
}

// dialVia does the caller's own handshake with the leader over a relay. A fallback from TLS to plain needs a second relay.
func (c *Client) dialVia(ctx context.Context, r route) (Dialled, error) {
	defer r.discard()
	return c.cfg.DialOver(ctx, r.address, func(ctx context.Context) (net.Conn, error) {
		if conn := r.via.conn; conn != nil {
			r.via.conn = nil
			return conn, nil
		}
		again, err := c.askRoute(ctx, r.via.address, relayNow)
		if err != nil {
			return nil, err
		}
		if again.via == nil || again.member != r.member {
			again.discard()
			return nil, fmt.Errorf("keeper %s: %w", r.via.name, errNoRelay)
		}
		return again.via.conn, nil
	})
}

// anyRoute calls connect with the direct route to address. If that is the leader, and the dial is slow or fails without an
// answer, it calls connect again with the first relay that a follower offers.
func (c *Client) anyRoute(ctx context.Context, address string, connect func(context.Context, route) error) error {
	if c.cfg.DialOver == nil {
		return connect(ctx, route{address: address})
	}
	dialling, endDial := context.WithCancel(ctx)
	defer endDial()
	asking, endAsking := context.WithCancel(ctx)
	defer endAsking()
	leads := func() bool { return c.guide.known().Address == address }
	led := leads() // a failed dial makes the guide forget
	found := make(chan route, 1)
	var askers sync.WaitGroup
	for _, other := range slices.DeleteFunc(c.Endpoints(), func(a string) bool { return a == address }) {
		askers.Go(func() {
			for wait.Sleep(dialling, 2*slowDial) && !leads() {
			}
			if asking.Err() != nil || !led && !leads() {
				return
			}
			r, _ := c.askRoute(asking, other, relayNow) // the direct dial's error is the one to report
			if r.via == nil || r.address != address {
				r.discard()
				return
			}
			offer(found, r)
			endAsking()
			endDial()
		})
	}
	err := connect(dialling, route{address: address})
	_, refusal := errors.AsType[*api.Error](err)
	answered := err == nil || refusal
	if answered {
		endAsking()
	}
	endDial()
	askers.Wait()
	close(found)
	r, relays := <-found
	if answered || !relays {
		r.discard()
		return err
	}
	return connect(ctx, r)
}

// offer passes a route on, unless another came first.
func offer(found chan<- route, r route) {
	select {
	case found <- r:
	default:
		r.discard()
	}
}

// awaitDirect waits until the keeper of a relayed route answers at one of the addresses, and returns that, or "" when ctx ends.
func (c *Client) awaitDirect(ctx context.Context, r route, addresses ...string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan route, 1)
	var trying sync.WaitGroup
	for _, address := range slices.Compact(slices.Sorted(slices.Values(addresses))) {
		trying.Go(func() {
			for passed := 0; passed < directProofs; {
				if !wait.Sleep(ctx, directLook) {
					return
				}
				passed++
				answer, err := c.Try(ctx, address)
				if err != nil || answer.MemberID != r.member {
					passed = 0
				}
				if err == nil && answer.MemberID != r.member {
					wait.Sleep(ctx, otherKeeperLook)
				}
			}
			offer(found, route{address: address})
			cancel()
		})
	}
	trying.Wait()
	close(found)
	return (<-found).address
}

// untilDirect makes a relayed connection outdated also when the direct route is back. See [Dialled.Outdated].
func (c *Client) untilDirect(r route, outdated func(context.Context) error, back func(address string), addresses ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		var err error
		var watch sync.WaitGroup
		if outdated != nil {
			watch.Go(func() {
				err = outdated(waiting)
				cancel()
			})
		}
		address := c.awaitDirect(waiting, r, addresses...)
		cancel()
		watch.Wait()
		if address == "" {
			return errors.Join(err, ctx.Err())
		}
		back(address)
		return nil
	}
}

// detour is the link's use of relays since its last direct connection.
type detour struct {
	leader, follower string
	since            time.Time
}

// noteRoute records the route of a new command connection.
func (c *Client) noteRoute(r route) {
	was := c.detour.Load()
	switch {
	case r.via != nil && was != nil:
		c.detour.Store(&detour{r.member, r.via.name, was.since})
	case r.via != nil:
		c.detour.Store(&detour{r.member, r.via.name, time.Now()})
		c.cfg.Logger.Info("a follower relays the connection to the leader", "leader", r.address, "follower", r.via.name)
	case was != nil:
		c.detour.Store(nil)
		c.cfg.Logger.Info("the connection to the leader is direct again", "leader", r.address, "after", time.Since(was.since).Round(time.Millisecond))
	}
}

// Detour returns the leader's member id and the follower's name if link mode's latest connection is relayed, and since when
// its connections have been. All are zero after a direct connection.
func (c *Client) Detour() (leaderID, follower string, since time.Time) {
	if d := c.detour.Load(); d != nil {
		return d.leader, d.follower, d.since
	}
	return "", "", time.Time{}
}
