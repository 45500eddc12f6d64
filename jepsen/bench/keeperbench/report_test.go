package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// The ratio is the median of the rounds' own: a slow round slows both groups.
func TestSummary(t *testing.T) {
	at := func(ops, ms float64) map[string]*seen {
		return map[string]*seen{"put_64": {Result: bench.Result{Ops: ops, P50MS: ms, P99MS: 2 * ms}, errors: 1}}
	}
	rounds := []round{
		{"zero": at(4000, 1), "etcd": at(1000, 4)},
		{"zero": at(40, 100), "etcd": at(20, 200)},
		{"zero": at(3000, 2), "etcd": at(1000, 4)},
	}
	p := &plan{points: []point{{"put_64", "put", 64}}, duration: time.Second}
	r := p.summary(rounds)
	if got := r.Zero["put_64"]; got != (figures{Ops: 3000, P50MS: 2, P99MS: 4, Errors: 3}) {
		t.Errorf("zero: %+v", got)
	}
	if r.Ratio["put_64"] != 3 || r.RatioP50["put_64"] != 0.5 || r.RatioP99["put_64"] != 0.5 {
		t.Errorf("ratios %v, %v, %v, want 3, 0.5, 0.5", r.Ratio, r.RatioP50, r.RatioP99)
	}
	if got := p.summary(rounds[:2]).Ratio["put_64"]; got != 3 {
		t.Errorf("the median of 4 and 2 is %v", got)
	}
	var table strings.Builder
	r.print(&table)
	if !strings.Contains(table.String(), "3.00") || !strings.Contains(table.String(), "put_64") {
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
	var back struct {
		Zero, Etcd map[string]map[string]float64
		Ratio      map[string]float64
	}
	if err := json.Unmarshal(text, &back); err != nil || back.Zero["put_64"]["p99_ms"] != 4 || back.Etcd["put_64"]["ops"] != 1000 || back.Ratio["put_64"] != 3 {
		t.Errorf("%v: %s", err, text)
	}
}

func TestParse(t *testing.T) {
	p, file, err := parse([]string{"-only", "get_64,put_1", "-store", "wal"})
	if err != nil || file != "bench-keeper.json" || len(p.points) != 2 || p.points[0].name != "get_64" || !filepath.IsAbs(p.bin) {
		t.Errorf("%+v, %q, %v", p, file, err)
	}
	for _, args := range [][]string{{"-only", "put_2"}, {"-rounds", "0"}, {"-duration", "0s"}, {"x"}} {
		if _, _, err := parse(args); err == nil {
			t.Errorf("%q was accepted", args)
		}
	}
}
