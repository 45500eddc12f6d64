package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// The ratio is the median of the rounds' own: a slow round slows every way.
func TestSummary(t *testing.T) {
	at := func(haproxyQueries, zeroQueries, haproxyCPU, zeroCPU float64) round {
		return round{"p": {direct: {queries: 9000, p95: 1}, haproxy: {queries: haproxyQueries, p95: 2, cpu: haproxyCPU},
			bare: {queries: haproxyQueries / 2, cpu: haproxyCPU / 4}, zero: {queries: zeroQueries, p95: 3, cpu: zeroCPU}, other: {queries: 2 * zeroQueries, cpu: 2 * zeroCPU}}}
	}
	p := &plan{points: []point{{name: "p"}}, duration: 2 * time.Second, with: "old"}
	r := p.summary([]round{at(1000, 2000, 10, 20), at(10, 15, 100, 150), at(2000, 2000, 10, 10)})
	f := r.Points["p"]
	if f.Queries[haproxy] != 1000 || f.Queries[zero] != 2000 || f.Ratio != 1.5 || f.RatioCPU != 1.5 || f.P95MS[zero] != 3 || f.Bare != [2]float64{0.5, 0.25} {
		t.Errorf("%+v", f)
	}
	if f.Other == nil || *f.Other != [2]float64{0.5, 0.5} {
		t.Errorf("beside the other build: %v", f.Other)
	}
	r.Idle, r.TLS = 5000, &logged{IdleMiB: 123}
	var table strings.Builder
	r.print(&table)
	if !strings.Contains(table.String(), "1.50") || !strings.Contains(table.String(), "TLS: 5000 idle clients 123 MiB") {
		t.Errorf("the table is\n%s", &table)
	}
	file := filepath.Join(t.TempDir(), "r.json")
	if err := gauge.Write(file, r); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var back struct{ Points map[string]figures }
	if err := json.Unmarshal(text, &back); err != nil || back.Points["p"].Ratio != 1.5 {
		t.Errorf("%v: %s", err, text)
	}
}

func TestParseRun(t *testing.T) {
	const out = "SQL statistics:\n    transactions:                        52810  (26400.10 per sec.)\n" +
		"    queries:                             52810  (26400.10 per sec.)\nLatency (ms):\n         95th percentile:                        1.30\n"
	total, got, err := parseRun(out)
	if err != nil || total != 52810 || got.queries != 26400.10 || got.p95 != 1.30 {
		t.Errorf("%v, %+v, %v", total, got, err)
	}
	for _, bad := range []string{"", strings.ReplaceAll(out, "52810", "0")} {
		if _, _, err := parseRun(bad); err == nil {
			t.Errorf("figures in %q", bad)
		}
	}
}

func TestParse(t *testing.T) {
	p, file, err := parse([]string{"-only", "read_write_64,point_select_16"})
	if err != nil || file != "bench-mysql.json" || len(p.points) != 2 || p.points[0].name != "read_write_64" || !filepath.IsAbs(p.bin) || p.with != "" || p.clients {
		t.Errorf("%+v, %q, %v", p, file, err)
	}
	if p, _, err := parse([]string{"-only", "clients"}); err != nil || !p.clients || len(p.points) != 0 || p.splits {
		t.Errorf("-only clients: %+v, %v", p, err)
	}
	for _, args := range [][]string{{"-only", "read_write_2"}, {"-rounds", "0"}, {"-duration", "1500ms"}, {"-idle", "-1"}, {"x"}} {
		if _, _, err := parse(args); err == nil {
			t.Errorf("%q was taken", args)
		}
	}
}
