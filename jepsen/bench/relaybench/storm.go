package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// arriving is how many clients register at once.
const arriving = 32

// census counts the clients by the node of their login, and by the node of their standby.
type census struct {
	mu     sync.Mutex
	counts map[place]int
}

type place struct{ event, node string }

// observer returns the event handler of one client.
func (c *census) observer() func(tunnel.Event) {
	last := make(map[string]string)
	return func(e tunnel.Event) {
		c.mu.Lock()
		defer c.mu.Unlock()
		event, node := e.Kind, e.NodeID
		if event == tunnel.Offline {
			event, node = tunnel.Online, ""
		}
		c.counts[place{event, last[event]}]--
		c.counts[place{event, node}]++
		last[event] = node
	}
}

// await waits until want clients have reported the event at the node.
func (c *census) await(ctx context.Context, event string, at *stage.Node, want int) error {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	return testkit.Poll(ctx, poll, func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if got := c.counts[place{event, at.Name()}]; got < want {
			return fmt.Errorf("storm: %d of %d clients are %s at %s", got, want, event, at.Name())
		}
		return nil
	})
}

// storm logs all clients in at the first node, and kills that node. The clients run in this process.
func (s *scene) storm(ctx context.Context, r *report) (err error) {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer func() {
		err = errors.Join(err, context.Cause(ctx))
		fail(nil)
	}()
	all, c := s.plan.clients, &census{counts: make(map[place]int)}
	for i := range all {
		if err := c.await(ctx, tunnel.Online, s.nodes[0], i-arriving); err != nil {
			return err
		}
		client, err := tunnel.New(tunnel.Options{
			Dir: filepath.Join(s.fleet.Dir(), "clients", strconv.Itoa(i)), Nodes: []string{s.nodes[0].Addr}, OnEvent: c.observer(),
		})
		if err != nil {
			return err
		}
		clients.Go(func() { fail(client.Run(ctx)) })
	}
	if err := errors.Join(c.await(ctx, tunnel.Standby, s.nodes[1], all), c.await(ctx, tunnel.Online, s.nodes[0], all)); err != nil {
		return err
	}
	r.Storm, err = s.killNode(ctx, c)
	return err
}

func (s *scene) killNode(ctx context.Context, c *census) (*storm, error) {
	leader, err := s.fleet.Leader(ctx)
	if err != nil {
		return nil, err
	}
	before, err := gauge.ProcessorTime(leader.PID())
	if err != nil {
		return nil, err
	}
	earlier, err := commits(ctx, leader)
	if err != nil {
		return nil, err
	}
	got, began := &storm{Clients: s.plan.clients}, time.Now()
	if err := errors.Join(s.nodes[0].Kill(), c.await(ctx, tunnel.Online, s.nodes[1], got.Clients/2)); err != nil {
		return nil, err
	}
	got.HalfSeconds = time.Since(began).Seconds()
	if err := c.await(ctx, tunnel.Online, s.nodes[1], got.Clients); err != nil {
		return nil, err
	}
	got.AllSeconds = time.Since(began).Seconds()
	after, err := gauge.ProcessorTime(leader.PID())
	if err != nil {
		return nil, err
	}
	got.LeaderCPU = (after - before).Seconds()
	later, err := commits(ctx, leader)
	if err != nil {
		return nil, err
	}
	all := later[math.Inf(1)] - earlier[math.Inf(1)]
	for _, bound := range slices.Sorted(maps.Keys(later)) {
		got.CommitP99MS = bound * 1000
		if later[bound]-earlier[bound] >= 0.99*all {
			break
		}
	}
	got.SurvivorMiB, err = gauge.Memory(s.nodes[1].PID())
	return got, err
}

// commits counts a keeper's successful proposals by the upper bound of their duration, in seconds.
func commits(ctx context.Context, k *fleet.Keeper) (map[float64]float64, error) {
	_, body, err := fleet.Get(ctx, k.URL("/metrics"))
	counts := make(map[float64]float64)
	for line := range strings.Lines(string(body)) {
		var bound, count float64
		if n, _ := fmt.Sscanf(line, `zero_cluster_propose_seconds_bucket{outcome="ok",le="%g"} %g`, &bound, &count); n == 2 {
			counts[bound] = count
		}
	}
	if err == nil && counts[math.Inf(1)] == 0 {
		err = fmt.Errorf("keeper %s reports no proposals", k.Name())
	}
	return counts, err
}
