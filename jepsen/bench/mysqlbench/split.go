package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// splitPart is the name by which -only picks the loads with the read split.
const splitPart = "split"

// splitPoints only read, and open no transaction.
var splitPoints = []point{{"point_select_64", "oltp_point_select", 64, false}, {"read_only_64", "oltp_read_only", 64, false}}

// relief is what the read split spares the primary under one load.
type relief struct {
	Name    string     `json:"name"`
	CPUs    [2]float64 `json:"primary_cpu_us"` // the primary's processor time for each query, without the split and with it
	Ratio   float64    `json:"ratio_cpu"`      // of that time, with the split to without
	Queries float64    `json:"ratio"`          // of queries a second, likewise
}

// split measures on a fleet of its own, whose primary has a replica.
func (p *plan) split(ctx context.Context) (list []relief, err error) {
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
	st, err := stage.Set(ctx, f, stage.Config{Proxies: 1, Servers: 2})
	if err != nil {
		return nil, err
	}
	s := &scene{Stage: st}
	through := way{name: zero, addr: st.Proxies[0].MySQL(), pid: st.Servers[0].PID()} // the primary's time is measured
	if _, err := s.sysbench(ctx, through, point{script: "oltp_read_write", threads: 1}, 0, "prepare"); err != nil {
		return nil, err
	}
	rounds := make([][2][]seen, p.rounds) // without the split and with it, by point
	for n := range rounds {
		for i := range 2 {
			on := (n + i) % 2
			if rounds[n][on], err = s.splitLoads(ctx, through, on == 1, p.duration); err != nil {
				return nil, fmt.Errorf("round %d: %w", n+1, err)
			}
		}
	}
	for i, pt := range splitPoints {
		r := relief{Name: pt.name}
		for on := range r.CPUs {
			r.CPUs[on] = gauge.Median(rounds, func(r [2][]seen) float64 { return r[on][i].cpu })
		}
		r.Ratio = gauge.Median(rounds, func(r [2][]seen) float64 { return r[1][i].cpu / r[0][i].cpu })
		r.Queries = gauge.Median(rounds, func(r [2][]seen) float64 { return r[1][i].queries / r[0][i].queries })
		list = append(list, r)
	}
	return list, nil
}

// splitLoads turns the split on or off, and runs each load.
func (s *scene) splitLoads(ctx context.Context, w way, on bool, d time.Duration) (all []seen, err error) {
	if on {
		err = s.SplitReads(ctx, "sbtest1")
	} else {
		err = s.PushGroupKeys(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, pt := range splitPoints {
		got, err := s.load(ctx, w, pt, d, "--skip-trx=on")
		if err != nil {
			return nil, fmt.Errorf("%s, read_split %v: %w", pt.name, on, err)
		}
		all = append(all, got)
	}
	return all, nil
}

func (r relief) print(w io.Writer) {
	fmt.Fprintf(w, "%s, split on: the primary spends %.1f µs on a query instead of %.1f, which is %.2f; %.2f of the queries a second\n",
		r.Name, r.CPUs[1], r.CPUs[0], r.Ratio, r.Queries)
}
