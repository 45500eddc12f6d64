package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// intake measures the fixed rate on keepers that do nothing else.
func (r *run) intake(ctx context.Context, f *fleet.Fleet) error {
	return withSite(ctx, f, func(s *site) error {
		d := time.Duration(r.rounds) * r.duration
		if err := s.beside(ctx, d, func() error { return wait(ctx, d) }); err != nil {
			return err
		}
		r.atLeast("intake_values_per_s", float64(s.values())/d.Seconds(), proxyCount*batchSize)
		r.note("intake_p50_ms", s.latency(50))
		r.atMost("intake_p99_ms", s.latency(99), 100)
		return nil
	})
}

// pair is one figure without and with values.
type pair struct{ alone, beside float64 }

// pairs takes a figure without and with values in each round, in alternating order. One figure before the rounds warms up.
func (r *run) pairs(ctx context.Context, s *site, name string, take func() (float64, error)) ([]pair, error) {
	if _, err := take(); err != nil {
		return nil, err
	}
	pairs := make([]pair, r.rounds)
	for i := range 2 * r.rounds {
		var err error
		if p := &pairs[i/2]; i%2 == i/2%2 {
			p.alone, err = take()
		} else {
			err = s.beside(ctx, r.duration+time.Second, func() (err error) { p.beside, err = take(); return err })
		}
		if err != nil {
			return nil, err
		}
	}
	fmt.Printf("%s, each round alone and beside values: %.0f\n", name, pairs)
	r.note(name+"_alone", gauge.Median(pairs, func(p pair) float64 { return p.alone }))
	r.note(name+"_beside", gauge.Median(pairs, func(p pair) float64 { return p.beside }))
	return pairs, nil
}

// sections measures what the values cost 64 clients that write as fast as they can.
func (r *run) sections(ctx context.Context, f *fleet.Fleet) error {
	return withSite(ctx, f, func(s *site) error {
		pairs, err := r.pairs(ctx, s, "sections_per_s", func() (float64, error) {
			out, err := f.Zeroctl(ctx, "--output", "json", "bench", "put", "--clients", "64", "--size", "256", "--keys", "10000",
				"--duration", r.duration.String(), "--warmup", "500ms")
			if err != nil {
				return 0, err
			}
			var report bench.Report
			if out.Code != 0 || json.Unmarshal([]byte(out.Stdout), &report) != nil || report.Put == nil || len(report.Errors) > 0 {
				return 0, fmt.Errorf("zeroctl bench: exit %d: %s%s", out.Code, out.Stdout, out.Stderr)
			}
			return report.Put.Ops, nil
		})
		if err == nil {
			r.atLeast("sections_kept_percent", gauge.Median(pairs, func(p pair) float64 { return 100 * p.beside / p.alone }), 80)
			r.atMost("sections_intake_p99_ms", s.latency(99), 100)
		}
		return err
	})
}

// switches measures the longest pause between a database's acknowledged writes during planned switches.
func (r *run) switches(ctx context.Context, f *fleet.Fleet) error {
	st, err := stage.Set(ctx, f, stage.Config{})
	if err != nil {
		return err
	}
	var dbs []*sql.DB
	for _, p := range st.Proxies {
		db, err := st.Open(p)
		if err != nil {
			return err
		}
		defer db.Close()
		dbs = append(dbs, db)
	}
	if err := load.Prepare(ctx, dbs[0]); err != nil {
		return err
	}
	return withSite(ctx, f, func(s *site) error {
		writers := load.Start(ctx, load.Config{DBs: dbs, Connections: 8, Every: 40 * time.Millisecond, Timeout: patience})
		defer writers.Stop()
		primary := 0
		pairs, err := r.pairs(ctx, s, "switch_pause_ms", func() (float64, error) {
			primary = 1 - primary
			return switchPause(ctx, st, writers, primary)
		})
		if err == nil {
			// The margin covers noise and the simulated proxies, which share the processors.
			r.atMost("switch_pause_added_ms", gauge.Median(pairs, func(p pair) float64 { return p.beside - p.alone }), 10)
			r.atMost("switch_client_errors", float64(len(writers.Failures(load.Span{To: time.Now()}))), 0)
		}
		return err
	})
}

func switchPause(ctx context.Context, st *stage.Stage, writers *load.Load, to int) (float64, error) {
	if err := wait(ctx, 1500*time.Millisecond); err != nil { // the stage allows one switch a second
		return 0, err
	}
	began := time.Now()
	if err := st.Zeroctl(ctx, nil, "switch", "start", "--group", stage.Group, "--to", fmt.Sprint(to), "--reason", "benchmark"); err != nil {
		return 0, err
	}
	err := wait(ctx, 500*time.Millisecond)
	return ms(writers.Gap(load.Span{From: began, To: time.Now()})), err
}
