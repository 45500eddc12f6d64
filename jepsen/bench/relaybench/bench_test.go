package main

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// The ratio is the median of the rounds' own ratios, which here differs from the ratio of the medians.
func TestSummary(t *testing.T) {
	var rounds []round
	for _, rates := range [][2]float64{{10, 5}, {20, 40}, {60, 20}} {
		rounds = append(rounds, round{"service": {Rate: rates[0]}, "haproxy": {Rate: rates[1]}, "tunnel": {Rate: 1}})
	}
	f := summary("short", rounds)
	var out strings.Builder
	f.print(&out)
	if len(f.Ratios) != 1 || f.Routes["service"].Rate != 20 || !strings.Contains(out.String(), "2.00 of haproxy") {
		t.Errorf("%+v\n%s", f, &out)
	}
}

func TestParse(t *testing.T) {
	p, err := parse([]string{"-only", "idle,short", "-routes", ""})
	if err != nil || len(p.loads()) != 1 || len(p.routes) != len(routeNames) {
		t.Errorf("%+v, %v", p, err)
	}
	for _, args := range []string{"-only long", "-routes frp", "-rounds 0", "x"} {
		if _, err := parse(strings.Fields(args)); err == nil {
			t.Errorf("%q was taken", args)
		}
	}
}

func TestLoadsCheckTheAnswers(t *testing.T) {
	ln, err := net.Listen("tcp", loopback(0))
	if err != nil {
		t.Fatal(err)
	}
	var target sync.WaitGroup
	t.Cleanup(target.Wait)
	target.Go(func() { serveTarget(t.Context(), ln) })
	good, counted := route{addr: ln.Addr().String(), prefix: clientHello()}, new(tally)
	counted.on.Store(true)
	if err := loads["short"].visit(t.Context(), good, counted); err != nil || counted.count.Load() != 1 {
		t.Errorf("counted %d, %v", counted.count.Load(), err)
	}
	corrupt := route{addr: good.addr, prefix: []byte("x")}
	if _, err := loads["pingpong"].run(t.Context(), corrupt, time.Minute); err == nil {
		t.Error("a route that changes bytes got a figure")
	}
}
