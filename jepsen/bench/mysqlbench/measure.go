package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// Names of the ways.
const (
	direct  = "direct"
	haproxy = "haproxy"
	zero    = "zeroproxy"
	router  = "router"
	bare    = "bare"  // relay
	other   = "other" // build of zeroproxy
)

// round is what one round saw, by the point's name and the way's.
type round map[string]map[string]seen

// measure runs the parts of the plan.
func (p *plan) measure(ctx context.Context) (r *report, err error) {
	r = (&report{Rounds: p.rounds, Seconds: p.duration.Seconds()})
	if len(p.points) > 0 || p.clients {
		if r, err = p.onOneServer(ctx); err != nil {
			return nil, err
		}
	}
	if p.splits {
		if r.Split, err = p.split(ctx); err != nil {
			return nil, fmt.Errorf("with the read split: %w", err)
		}
	}
	if p.replays {
		if r.Replay, err = p.replay(ctx); err != nil {
			return nil, fmt.Errorf("with replay: %w", err)
		}
	}
	return r, nil
}

// onOneServer starts the scene, runs all rounds, and then measures idle clients and logins.
func (p *plan) onOneServer(ctx context.Context) (r *report, err error) {
	f, err := fleet.New(fleet.Options{BinDir: p.bin, TempDir: p.dir, KeepOnFailure: true})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			f.Fail()
		}
		err = errors.Join(err, f.Close())
	}()
	s, err := p.set(ctx, f)
	if err != nil {
		return nil, err
	}
	if p.profile != "" && len(p.points) > 0 {
		if err := p.writeProfile(ctx, s); err != nil {
			return nil, fmt.Errorf("profile: %w", err)
		}
	}
	var rounds []round
	var loads []float64
	for n := range p.rounds {
		load, err := gauge.MachineLoad()
		if err != nil {
			return nil, err
		}
		loads = append(loads, load)
		got, err := p.round(ctx, s, n)
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", n+1, err)
		}
		rounds = append(rounds, got)
	}
	r = p.summary(rounds)
	r.Load = loads
	if !p.clients {
		return r, nil
	}
	if p.idle > 0 {
		r.Idle = p.idle
		if r.Plain, err = s.clients(ctx, p.idle, false); err != nil {
			return nil, err
		}
		if r.TLS, err = s.clients(ctx, p.idle, true); err != nil {
			return nil, err
		}
	}
	if r.Pool, err = p.pooled(ctx, s); err != nil {
		return nil, fmt.Errorf("with the pool: %w", err)
	}
	return r, nil
}

// round measures each point each way; which way is first changes with the round.
func (p *plan) round(ctx context.Context, s *scene, n int) (round, error) {
	r := make(round)
	for _, pt := range p.points {
		r[pt.name] = make(map[string]seen)
		for i := range s.ways {
			w := s.ways[(n+i)%len(s.ways)]
			got, err := s.load(ctx, w, pt, p.duration)
			if err != nil {
				return nil, fmt.Errorf("%s, %s: %w", pt.name, w.name, err)
			}
			r[pt.name][w.name] = got
			fmt.Fprintf(os.Stderr, "round %d, %s, %s: %.0f queries a second, %.1f µs each\n", n+1, pt.name, w.name, got.queries, got.cpu)
		}
	}
	return r, nil
}

// writeProfile is zeroproxy's processor profile under the first point.
func (p *plan) writeProfile(ctx context.Context, s *scene) error {
	const seconds = 5
	ctx, cancel := context.WithTimeout(ctx, slack)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := s.load(ctx, s.ways[2], p.points[0], (seconds+2)*time.Second)
		done <- err
	}()
	err := gauge.Download(ctx, s.Proxies[0].URL("/debug/pprof/profile?seconds="+strconv.Itoa(seconds)), p.profile)
	return errors.Join(err, <-done)
}
