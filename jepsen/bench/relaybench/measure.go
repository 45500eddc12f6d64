package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// round is what one round of a load saw, by the route's name.
type round map[string]seen

// measure runs the picked points. After an error, the report has the points that were finished.
func (p *plan) measure(ctx context.Context) (*report, error) {
	r := &report{Rounds: p.rounds, Seconds: p.duration.Seconds()}
	if len(p.loads()) > 0 {
		if err := p.inScene(ctx, func(s *scene) error { return s.loads(ctx, r) }); err != nil {
			return r, err
		}
	}
	names := slices.DeleteFunc([]string{"tunnel", "tunnel_plain", "frp_stcp", "service", "haproxy"}, func(name string) bool { return !slices.Contains(p.routes, name) })
	if slices.Contains(p.points, "idle") && len(names) > 0 {
		if err := p.idle(ctx, names, r); err != nil {
			return r, fmt.Errorf("idle: %w", err)
		}
	}
	if slices.Contains(p.points, "storm") {
		return r, p.inScene(ctx, func(s *scene) error { return s.storm(ctx, r) })
	}
	return r, nil
}

// loads are the picked points that are loads.
func (p *plan) loads() []string {
	return slices.DeleteFunc(slices.Clone(p.points), func(name string) bool { return loads[name].workers == 0 })
}

// loads sends each load over each route. The first route changes with the round.
func (s *scene) loads(ctx context.Context, r *report) (err error) {
	p := s.plan
	routes := make(map[string]route)
	for _, name := range p.routes {
		if routes[name], err = s.route(ctx, name); err != nil {
			return err
		}
	}
	if p.profile != "" {
		if err := s.profile(ctx, loads[p.loads()[0]], routes[p.routes[0]]); err != nil {
			return fmt.Errorf("profile: %w", err)
		}
	}
	for _, point := range p.loads() {
		rounds := make([]round, p.rounds)
		for n := range rounds {
			rounds[n] = make(round)
			for i := range p.routes {
				name := p.routes[(n+i)%len(p.routes)]
				if rounds[n][name], err = loads[point].run(ctx, routes[name], p.duration); err != nil {
					return fmt.Errorf("%s, round %d, %s: %w", point, n+1, name, err)
				}
				fmt.Fprintf(os.Stderr, "%s, round %d, %s: %.0f %s\n", point, n+1, name, rounds[n][name].Rate, loads[point].unit)
			}
		}
		r.Points = append(r.Points, summary(point, rounds))
	}
	return nil
}

// profile saves five seconds of the first node's processor profile.
func (s *scene) profile(ctx context.Context, l load, r route) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- gauge.Download(ctx, s.nodes[0].URL+"/debug/pprof/profile?seconds=5", s.plan.profile) }()
	_, err := l.run(ctx, r, 5*time.Second)
	return errors.Join(err, <-done)
}

// rest is the least time between the two measurements of idle relays.
const rest = 25 * time.Second

// idle gives each route a scene of its own. The scenes nest, so that they share one rest.
func (p *plan) idle(ctx context.Context, names []string, r *report) error {
	if len(names) == 0 {
		select {
		case <-ctx.Done():
		case <-time.After(rest):
		}
		return ctx.Err()
	}
	return p.inScene(ctx, func(s *scene) error {
		return s.idle(ctx, names[0], r, func() error { return p.idle(ctx, names[1:], r) })
	})
}

// idle measures the memory of relays that carried one exchange and then stay open: at once, and after wait.
func (s *scene) idle(ctx context.Context, name string, r *report, wait func() error) error {
	way, err := s.route(ctx, name)
	if err != nil {
		return err
	}
	got := idle{Route: name, Pairs: s.plan.pairs}
	if got.EmptyMiB, err = memory(way.pids); err != nil {
		return err
	}
	conns := make([]net.Conn, got.Pairs)
	for i := range conns {
		if conns[i], err = way.reach(ctx); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		defer conns[i].Close()
	}
	if got.IdleMiB, err = memory(way.pids); err != nil {
		return err
	}
	if err := wait(); err != nil {
		return err
	}
	if got.RestedMiB, err = memory(way.pids); err != nil {
		return err
	}
	request := bytes.Repeat([]byte{askEcho}, messageSize)
	for _, c := range conns { // a dropped relay would look cheap
		_, err := c.Write(request)
		if err := errors.Join(err, c.SetReadDeadline(time.Now().Add(patience)), expect(c, request)); err != nil {
			return fmt.Errorf("%s, after the rest: %w", name, err)
		}
	}
	r.Idle = append(r.Idle, got)
	return nil
}

// memory is the resident size of each process, in MiB.
func memory(pids []int) (sizes []float64, err error) {
	sizes = make([]float64, len(pids))
	for i, pid := range pids {
		if sizes[i], err = gauge.Memory(pid); err != nil {
			return nil, err
		}
	}
	return sizes, nil
}
