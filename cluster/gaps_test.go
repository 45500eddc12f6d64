package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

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
			var slow []time.Duration
			for d := time.Second; d <= 10*time.Second; d += d / 3 {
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
					slow = append(slow, took)
				}
				pause(t.Context(), 2*time.Second)
			}
			if len(slow) > 1 { // raft draws its timeouts, so a vote can still split
				t.Errorf("after some gaps, all had a leader only after %v", slow)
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

// TCP retransmits after 1.4 s, and then only after 3 s.
func TestHeartbeatPassesRetransmission(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		h := newHosts(t, 2*time.Millisecond)
		pause(t.Context(), time.Second)
		follower := others(h.all, h.leader(h.all...))[0]
		pause(t.Context(), time.Second)
		h.gap([]*Node{follower}, h.all, 1700*time.Millisecond)
		pause(t.Context(), 600*time.Millisecond)
		if follower.Leader().ID == "" {
			t.Error("the follower has not heard its leader")
		}
	})
}

func TestFormerLeaderIsNotHeard(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		h := newHosts(t, 2*time.Millisecond)
		leader := h.leader(h.all...)
		pause(t.Context(), time.Second)
		for _, n := range others(h.all, leader) {
			for _, to := range h.all {
				h.path(n.cfg.Advertise, to.cfg.Advertise).Drop(time.Minute)
			}
			h.path(leader.cfg.Advertise, n.cfg.Advertise).Drop(time.Second)
		}
		pause(t.Context(), 2*time.Second)
		for _, n := range others(h.all, leader) {
			if ago := time.Since(n.raft.LastContact()); ago < time.Second {
				t.Errorf("%s got a heartbeat %v ago", n.cfg.Name, ago)
			}
		}
	})
}

func TestBetterCandidateGoesFirst(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		request := func(id string, term, index uint64) *raft.RequestPreVoteRequest {
			return &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ID: []byte(id)}, LastLogTerm: term, LastLogIndex: index}
		}
		for theirs, better := range map[*raft.RequestPreVoteRequest]bool{
			request("a", 2, 9): true, request("c", 2, 9): false, request("c", 2, 10): true, request("a", 1, 10): false,
		} {
			r, began := rivals{pause: time.Second}, time.Now()
			r.own.Store(request("b", 2, 9))
			r.note(theirs)
			r.yield(nil)
			if waited := time.Since(began); (waited > 0) != better {
				t.Errorf("waited %v for %+v", waited, theirs)
			}
		}
	})
}
