package main

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// report is the file: by the point's name.
type report struct {
	Zero     map[string]figures `json:"zero"`
	Etcd     map[string]figures `json:"etcd"`
	Ratio    map[string]float64 `json:"ratio"`     // of the requests a second, zero to etcd
	RatioP50 map[string]float64 `json:"ratio_p50"` // of the latencies, zero to etcd
	RatioP99 map[string]float64 `json:"ratio_p99"`
	Store    string             `json:"store,omitempty"` // of the keepers; empty: their default
	TLS      bool               `json:"tls"`             // on both sides of every link, in both groups
	Rounds   int                `json:"rounds"`
	Seconds  float64            `json:"seconds"` // of each point in each round
	Size     int                `json:"size"`    // bytes of a value
	Keys     int                `json:"keys"`

	order []point
}

// figures are the medians of the rounds.
type figures struct {
	Ops    float64 `json:"ops"` // answered a second
	P50MS  float64 `json:"p50_ms"`
	P99MS  float64 `json:"p99_ms"`
	Errors uint64  `json:"errors,omitempty"` // of all rounds
}

// summary takes the medians over the rounds. Ratios are taken within each round first, which cancels the machine's drift.
func (p *plan) summary(rounds []round) *report {
	r := &report{
		Zero: make(map[string]figures), Etcd: make(map[string]figures), Ratio: make(map[string]float64),
		RatioP50: make(map[string]float64), RatioP99: make(map[string]float64),
		Store: p.store, TLS: !p.plain, Rounds: len(rounds), Seconds: p.duration.Seconds(), Size: p.size, Keys: p.keys, order: p.points,
	}
	ops := func(s *seen) float64 { return s.Ops }
	p50 := func(s *seen) float64 { return s.P50MS }
	p99 := func(s *seen) float64 { return s.P99MS }
	for _, pt := range p.points {
		of := func(g group, figure func(*seen) float64) float64 {
			return gauge.Median(rounds, func(r round) float64 { return figure(r[g.name][pt.name]) })
		}
		ratio := func(figure func(*seen) float64) float64 {
			return gauge.Median(rounds, func(r round) float64 { return figure(r[zero.name][pt.name]) / figure(r[etcd.name][pt.name]) })
		}
		for g, into := range map[*group]map[string]figures{&zero: r.Zero, &etcd: r.Etcd} {
			f := figures{Ops: of(*g, ops), P50MS: of(*g, p50), P99MS: of(*g, p99)}
			for _, round := range rounds {
				f.Errors += round[g.name][pt.name].errors
			}
			into[pt.name] = f
		}
		r.Ratio[pt.name], r.RatioP50[pt.name], r.RatioP99[pt.name] = ratio(ops), ratio(p50), ratio(p99)
	}
	return r
}

func (r *report) print(w io.Writer) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "\tzero/s\tetcd/s\tratio\tzero p50\tetcd p50\tratio\tzero p99\tetcd p99\tratio\terrors\t")
	for _, pt := range r.order {
		z, e := r.Zero[pt.name], r.Etcd[pt.name]
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%.2f\t%.2f ms\t%.2f ms\t%.2f\t%.2f ms\t%.2f ms\t%.2f\t%d, %d\t\n", pt.name,
			z.Ops, e.Ops, r.Ratio[pt.name], z.P50MS, e.P50MS, r.RatioP50[pt.name], z.P99MS, e.P99MS, r.RatioP99[pt.name], z.Errors, e.Errors)
	}
	_ = t.Flush() // the report is in the file as well
}
