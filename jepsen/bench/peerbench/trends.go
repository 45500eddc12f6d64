package main

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// trendsCost compares the write rates of one fleet with and without the keepers' trends. The keepers restart between the
// loads, because a second fleet with trends would burden the machine during both.
func (p plan) trendsCost(ctx context.Context, flavor string) error {
	return with(ctx, fleet.Options{BinDir: p.bin, Flavor: flavor, KeepOnFailure: true}, startZero, func(ctx context.Context, s *system) error {
		rates := make([][2]float64, p.rounds) // with and without
		for round := range rates {
			for turn := range 2 {
				i := (round + turn) % 2 // none is always first
				if err := s.setTrends(ctx, i == 0); err != nil {
					return err
				}
				r, err := s.rate(ctx, p.duration)
				if err != nil {
					return err
				}
				rates[round][i] = r.Committed
			}
			fmt.Printf("round %d: %.0f transactions a second with trends, and %.0f without\n", round+1, rates[round][0], rates[round][1])
		}
		fmt.Printf("%s: writes with trends, to without: %.3f\n", flavor, gauge.Median(rates, func(r [2]float64) float64 { return r[0] / r[1] }))
		return gauge.Write(p.report, rates)
	})
}

func (s *system) setTrends(ctx context.Context, on bool) error {
	for _, k := range s.fleet.Keepers() {
		if err := k.Stop(ctx); err != nil {
			return err
		}
		if err := k.Start(ctx, fmt.Sprint("--trends=", on)); err != nil {
			return err
		}
	}
	return s.ready(ctx)
}
