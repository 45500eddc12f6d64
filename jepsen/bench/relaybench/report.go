package main

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// report is the file.
type report struct {
	Rounds  int       `json:"rounds"`
	Seconds float64   `json:"seconds"` // of each load
	Points  []figures `json:"points,omitempty"`
	Idle    []idle    `json:"idle,omitempty"`
	Storm   *storm    `json:"storm,omitempty"`
}

// figures are a load's medians over the rounds. Ratios are taken within each round first, which cancels the machine's drift.
type figures struct {
	Name   string             `json:"name"`
	Unit   string             `json:"unit"`
	Routes map[string]seen    `json:"routes"`
	Ratios map[string]float64 `json:"ratios"` // of the rates, by "route/peer"
}

// idle is the resident size of each process of a route.
type idle struct {
	Route     string    `json:"route"`
	Pairs     int       `json:"pairs"`
	EmptyMiB  []float64 `json:"empty_mib"`
	IdleMiB   []float64 `json:"idle_mib"`
	RestedMiB []float64 `json:"rested_mib"`
}

// storm is the return of a killed node's clients. Times count from the kill.
type storm struct {
	Clients     int     `json:"clients"`
	HalfSeconds float64 `json:"half_seconds"`
	AllSeconds  float64 `json:"all_seconds"`
	LeaderCPU   float64 `json:"leader_cpu_seconds"`
	CommitP99MS float64 `json:"commit_p99_ms"` // the upper bound of its bucket
	SurvivorMiB float64 `json:"survivor_mib"`
}

// peersOf pairs encrypted routes with encrypted routes, and plain with plain.
var peersOf = map[string][]string{
	"service":      {"haproxy", "splice"},
	"tunnel":       {"frp_stcp", "frp_stcp_nomux", "frp_tcp"},
	"tunnel_sni":   {"frp_tcp"},
	"tunnel_plain": {"frp_stcp_plain", "frp_stcp_nomux_plain", "frp_tcp_plain"},
}

func summary(point string, rounds []round) figures {
	f := figures{Name: point, Unit: loads[point].unit, Routes: map[string]seen{}, Ratios: map[string]float64{}}
	for name := range rounds[0] {
		f.Routes[name] = seen{
			Rate:  gauge.Median(rounds, func(r round) float64 { return r[name].Rate }),
			P50MS: gauge.Median(rounds, func(r round) float64 { return r[name].P50MS }),
			P99MS: gauge.Median(rounds, func(r round) float64 { return r[name].P99MS }),
			Cores: gauge.Median(rounds, func(r round) float64 { return r[name].Cores }),
		}
		for _, peer := range peersOf[name] {
			if _, ran := rounds[0][peer]; ran {
				f.Ratios[name+"/"+peer] = gauge.Median(rounds, func(r round) float64 { return r[name].Rate / r[peer].Rate })
			}
		}
	}
	return f
}

func (r *report) print(w io.Writer) {
	for _, f := range r.Points {
		f.print(w)
	}
	for _, i := range r.Idle {
		fmt.Fprintf(w, "%s: MiB of each process with %d idle pairs %.1f, after a rest %.1f, with none %.1f\n", i.Route, i.Pairs, i.IdleMiB, i.RestedMiB, i.EmptyMiB)
	}
	if s := r.Storm; s != nil {
		fmt.Fprintf(w, "storm: %d clients back %.2f s after the kill, half of them after %.2f s; the leader used %.2f s of processor time and committed 99 %% within %.0f ms; the other node has %.0f MiB\n",
			s.Clients, s.AllSeconds, s.HalfSeconds, s.LeaderCPU, s.CommitP99MS, s.SurvivorMiB)
	}
}

func (f figures) print(w io.Writer) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "%s\t%s\tp50 ms\tp99 ms\tcores\tratio\n", f.Name, f.Unit)
	for _, name := range routeNames {
		s, ran := f.Routes[name]
		if !ran {
			continue
		}
		times := "-\t-"
		if s.P99MS > 0 {
			times = fmt.Sprintf("%.3f\t%.3f", s.P50MS, s.P99MS)
		}
		fmt.Fprintf(t, "  %s\t%.0f\t%s\t%.2f\t", name, s.Rate, times, s.Cores)
		for _, peer := range peersOf[name] {
			if ratio, ran := f.Ratios[name+"/"+peer]; ran {
				fmt.Fprintf(t, "%.2f of %s  ", ratio, peer)
			}
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // the report is in the file as well
}
