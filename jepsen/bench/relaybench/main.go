// Command relaybench measures the traffic proxy beside HAProxy, and tunnels through two nodes beside frp.
//
//	relaybench [-bin DIR] [-peers DIR] [-report FILE] [-rounds N] [-duration D]
//	           [-only POINT,…] [-routes ROUTE,…] [-pairs N] [-clients N] [-profile FILE]
//
// Each round sends each load over every route in turn. The report has the medians of the rounds and of their ratios.
// The point idle measures the memory of idle relays. The point storm kills a node and times its clients' return.
//
// The exit code is 0 on success, 1 on failure and 64 for invalid flags. A connection that fails under load is a failure.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

const exitUsage = 64

// plan is what a run is asked to do.
type plan struct {
	bin, peers      string // absolute
	report, profile string
	rounds          int
	duration        time.Duration // of each load
	points, routes  []string
	pairs, clients  int
}

var pointNames = []string{"bulk_1", "bulk_4", "short", "pingpong", "latency", "idle", "storm"}

func main() {
	if len(os.Args) == 3 && os.Args[1] == spliceCommand {
		fmt.Fprintln(os.Stderr, "relaybench:", runSplice(os.Args[2]))
		os.Exit(1)
	}
	p, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "relaybench:", err)
		os.Exit(exitUsage)
	}
	if err := p.run(); err != nil {
		fmt.Fprintln(os.Stderr, "relaybench:", err)
		os.Exit(1)
	}
}

func (p *plan) run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r, err := p.measure(ctx)
	r.print(os.Stdout)
	if err != nil {
		return err
	}
	return gauge.Write(p.report, r)
}

func parse(args []string) (*plan, error) {
	p := &plan{points: pointNames, routes: routeNames}
	f := flag.NewFlagSet("relaybench", flag.ContinueOnError)
	f.StringVar(&p.bin, "bin", "bin", "directory with zero's programs")
	f.StringVar(&p.peers, "peers", "bin/peers", "directory with frps and frpc")
	f.StringVar(&p.report, "report", "bench-relay.json", "file for the report")
	f.StringVar(&p.profile, "profile", "", "file for a processor profile of the first node, under the first load on the first route")
	f.IntVar(&p.rounds, "rounds", 5, "how often each load takes each route")
	f.DurationVar(&p.duration, "duration", time.Second, "of one load")
	f.IntVar(&p.pairs, "pairs", 1000, "idle relays of the point idle")
	f.IntVar(&p.clients, "clients", 5000, "clients of the point storm")
	pick(f, "only", &p.points)
	pick(f, "routes", &p.routes)
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if min(p.rounds, p.pairs, p.clients) < 1 || p.duration <= 0 {
		return nil, errors.New("-rounds, -pairs, -clients and -duration must be above 0")
	}
	// The programs run in directories of their own.
	var err error
	if p.bin, err = filepath.Abs(p.bin); err != nil {
		return nil, err
	}
	p.peers, err = filepath.Abs(p.peers)
	return p, err
}

// pick adds a flag that narrows a list of names.
func pick(f *flag.FlagSet, name string, names *[]string) {
	all := *names
	f.Func(name, "some of "+strings.Join(all, ",")+"; empty: all", func(list string) error {
		if list != "" {
			*names = strings.Split(list, ",")
		}
		for _, picked := range *names {
			if !slices.Contains(all, picked) {
				return fmt.Errorf("there is no %q", picked)
			}
		}
		return nil
	})
}
