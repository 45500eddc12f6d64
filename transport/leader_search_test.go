package transport

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/wait"
)

// The leader's host reboots, so a dial to it gets no refusal. The primary's lease lasts for less than the dial's timeout.
func TestLinkPassesSilentKeeper(t *testing.T) {
	for _, election := range []time.Duration{0, 200 * time.Millisecond, 500 * time.Millisecond} {
		simnet.Run(t, fmt.Sprint(election), func(t *testing.T) {
			g := newGroup(t, 3)
			g.elect(0)
			var off atomic.Bool
			c := linked(t, g, func(cfg *ClientConfig) {
				cfg.DialTimeout, cfg.GreyTime, cfg.BackoffMin, cfg.BackoffMax = 0, 0, 0, 0
				cfg.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
					if off.Load() && address == g.members[0].address {
						<-ctx.Done()
						return nil, ctx.Err()
					}
					return simnet.Dial(ctx, address)
				}
			})
			g.at(0, c)
			wait.Sleep(t.Context(), 2*steady)
			off.Store(true)
			g.members[0].stop()
			wait.Sleep(t.Context(), election)
			g.elect(1)
			if _, err := c.Query(within(t, 250*time.Millisecond), "Read", nil, nil); err != nil {
				t.Error(err)
			}
		})
	}
}

// Neither a follower nor a deposed leader ends the dial to a distant leader.
func TestLinkWaitsForSlowLeader(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		g.elect(1)
		g.set(func() { g.members[1].hint = new(g.members[1].truth()) })
		g.elect(0)
		cfg := quick(g.endpoints())
		cfg.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			if address == g.members[0].address && !wait.Sleep(ctx, 800*time.Millisecond) {
				return nil, ctx.Err()
			}
			return simnet.Dial(ctx, address)
		}
		c := testClient(t, cfg)
		g.set(func() { c.guide.leads(g.members[0].address, g.members[0].truth()) })
		background(t, c.Run)
		eventually(t, "it is connected", c.Connected)
		if got := c.CommandConnection().RemoteAddr().String(); got != g.members[0].address {
			t.Errorf("connected to %s, want %s", got, g.members[0].address)
		}
	})
}
