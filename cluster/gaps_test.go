package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// hosts is three keepers with the default timing, on paths that can drop packets.
type hosts struct {
	*fleet
	all   []*Node
	paths sync.Map // *simnet.Path by two addresses
	delay time.Duration
}

func newHosts(t *testing.T, roundTrip time.Duration) *hosts {
	h := &hosts{fleet: newFleet(t), delay: roundTrip / 2}
	h.timing = profiles["default"]
	h.setup = func(name string, c *Config) {
		own := h.addrs[name]
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			pause(ctx, roundTrip) // for TLS
			return simnet.DialOver(ctx, address, h.path(own, address), h.path(address, own))
		}
	}
	h.all = h.group(3)
	return h
}

func (h *hosts) path(from, to string) *simnet.Path {
	p, _ := h.paths.LoadOrStore([2]string{from, to}, &simnet.Path{Delay: h.delay})
	return p.(*simnet.Path)
}

// gap drops the packets between two sets of keepers, and returns when the links are back.
func (h *hosts) gap(these, those []*Node, d time.Duration) {
	for _, a := range these {
		for _, b := range those {
			h.path(a.cfg.Advertise, b.cfg.Advertise).Drop(d)
			h.path(b.cfg.Advertise, a.cfg.Advertise).Drop(d)
		}
	}
	pause(h.t.Context(), d)
}

func TestLeaderSoonAfterGap(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"all links", "the leader's host"} {
		simnet.Run(t, where, func(t *testing.T) {
			h := newHosts(t, 2*time.Millisecond)
			for d := time.Second; d <= 10*time.Second; d += d / 6 {
				cut := []*Node{h.leader(h.all...)}
				if where == "all links" {
					cut = h.all
				}
				h.gap(cut, h.all, d)
				back := time.Now()
				leader := h.leader(h.all...)
				h.eventually("all know the leader", func() bool {
					return !slices.ContainsFunc(h.all, func(n *Node) bool { return n.Leader().ID != leader.ID() })
				})
				if took := time.Since(back); took > 600*time.Millisecond {
					t.Errorf("all had a leader %v after a gap of %v", took, d)
				}
				pause(t.Context(), 2*time.Second)
			}
		})
	}
}

func TestOneBrokenLinkDeposesNobody(t *testing.T) {
	t.Parallel()
	for _, roundTrip := range []time.Duration{2 * time.Millisecond, 130 * time.Millisecond} {
		simnet.Run(t, fmt.Sprint(roundTrip), func(t *testing.T) {
			h := newHosts(t, roundTrip)
			leader := h.leader(h.all...)
			before := leader.Leader()
			h.gap([]*Node{leader}, others(h.all, leader)[:1], 20*time.Second)
			pause(t.Context(), 2*time.Second)
			for _, n := range h.all {
				if got := n.Leader(); got != before {
					t.Errorf("%s follows %v, want %v", n.cfg.Name, got, before)
				}
			}
		})
	}
}
