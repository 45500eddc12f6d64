package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// comparison is the result for one flavour. Each pair has zero's figure first.
type comparison struct {
	Server string                  `json:"server"`
	Peer   string                  `json:"peer"`
	Rates  [][3]rate               `json:"rates"` // the third is of zero's servers behind HAProxy
	Events map[string][][2]outcome `json:"events"`
}

func (p plan) compare(ctx context.Context, flavor string) (c comparison, err error) {
	options := fleet.Options{BinDir: p.bin, Flavor: flavor, KeepOnFailure: true}
	err = with(ctx, options, startZero, func(ctx context.Context, zero *system) error {
		options.ServerSettings = peerSettings
		options.Legacy = "the peers have their own settings"
		return with(ctx, options, peers[flavor], func(ctx context.Context, peer *system) error {
			return p.measure(ctx, [2]*system{zero, peer}, &c)
		})
	})
	return c, err
}

// with starts a system, makes its tables, and removes it after use.
func with(ctx context.Context, options fleet.Options, start func(context.Context, *fleet.Fleet) (*system, error), use func(context.Context, *system) error) (err error) {
	f, err := fleet.New(options)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	defer func() {
		if err != nil {
			err = errors.Join(err, context.Cause(ctx))
			f.Fail()
		}
		cancel(nil)
		background.Wait()
		err = errors.Join(err, f.Close())
	}()
	s, err := start(ctx, f)
	if err != nil {
		return err
	}
	if s.background != nil {
		background.Go(func() { cancel(s.background(ctx)) })
	}
	if err := s.prepare(ctx); err != nil {
		return fmt.Errorf("prepare %s: %w", s.name, err)
	}
	return use(ctx, s)
}

func (p plan) measure(ctx context.Context, systems [2]*system, c *comparison) (err error) {
	c.Peer, c.Rates, c.Events = systems[1].name, make([][3]rate, p.rounds), map[string][][2]outcome{}
	if c.Server, err = systems[0].servers[0].Version(ctx); err != nil {
		return err
	}
	plain, err := systems[0].behindHAProxy(ctx)
	if err != nil {
		return err
	}
	routes := append(systems[:], plain)
	for round := range p.rounds {
		for turn := range routes {
			i := (round + turn) % len(routes) // none is always first
			if c.Rates[round][i], err = routes[i].rate(ctx, p.duration); err != nil {
				return fmt.Errorf("%s: %w", routes[i].name, err)
			}
			fmt.Printf("round %d, %s: %.0f transactions a second\n", round+1, routes[i].name, c.Rates[round][i].Committed)
		}
	}
	for range p.events {
		for _, e := range events {
			var pair [2]outcome
			for i, s := range systems {
				if pair[i], err = s.play(ctx, e); err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, e.name, err)
				}
				fmt.Printf("%s, %s: %+v\n", e.name, s.name, pair[i])
			}
			c.Events[e.name] = append(c.Events[e.name], pair)
		}
	}
	return nil
}

// print shows medians. Ratios are taken within each round.
func (c comparison) print(w io.Writer) {
	fmt.Fprintf(w, "\n%-46s %18s %18s\n", c.Server, "zero", c.Peer)
	rates := func(name string, figure func(rate) float64) {
		of := func(i int) float64 { return gauge.Median(c.Rates, func(r [3]rate) float64 { return figure(r[i]) }) }
		fmt.Fprintf(w, "%-46s %18.0f %18.0f   ratio %.2f\n", name, of(0), of(1), gauge.Median(c.Rates, func(r [3]rate) float64 { return figure(r[0]) / figure(r[1]) }))
	}
	if len(c.Rates) > 0 {
		rates("oltp_write_only, 16 threads, a second", func(r rate) float64 { return r.Committed })
		rates("  counted until all servers have applied", func(r rate) float64 { return r.Applied })
		fmt.Fprintf(w, "  with HAProxy in place of zeroproxy: ratio %.2f\n", gauge.Median(c.Rates, func(r [3]rate) float64 { return r[2].Committed / r[1].Committed }))
	}
	for _, e := range events {
		played := c.Events[e.name]
		if len(played) == 0 {
			continue
		}
		of := func(i int) string {
			return fmt.Sprintf("%.2f s (%.0f)", gauge.Median(played, func(o [2]outcome) float64 { return o[i].Pause }),
				gauge.Median(played, func(o [2]outcome) float64 { return float64(o[i].Failed) }))
		}
		fmt.Fprintf(w, "%-46s %18s %18s\n", e.name+": pause (failed writes)", of(0), of(1))
	}
}
