// Command keeperbench compares three keepers with three etcd members on loopback, under the same load.
//
//	keeperbench [-bin DIR] [-peers DIR] [-dir DIR] [-report FILE] [-rounds N]
//	            [-duration D] [-settle D] [-warmup D] [-size B] [-keys K]
//	            [-rate N] [-only NAME,…] [-store NAME] [-plain]
//
// Each round starts, measures and stops one group after the other, in alternating order and with fresh directories. The report has the
// medians of the rounds and of their ratios.
//
// The exit code is 0 on success, 1 on failure and 64 for invalid flags.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

const exitUsage = 64

// plan is what a run is asked to do.
type plan struct {
	bin, peers, dir string // absolute; dir may be empty
	store           string
	plain           bool // neither group uses TLS
	rounds          int
	points          []point
	duration        time.Duration
	settle          time.Duration // 0: not at all
	warmup          time.Duration
	size, keys      int
	rate            int // writes a second that are watched
}

// point is one load.
type point struct {
	name    string
	op      string // put, get or watch
	clients int
}

var points = []point{
	{"put_1", "put", 1}, {"put_64", "put", 64}, {"put_256", "put", 256}, {"put_1000", "put", 1000},
	{"get_64", "get", 64}, {"get_256", "get", 256},
	{"watch_1000", "watch", 1000},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx))
}

func run(ctx context.Context) int {
	p, file, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "keeperbench:", err)
		return exitUsage
	}
	rounds, err := p.measure(ctx)
	if err == nil {
		r := p.summary(rounds)
		r.print(os.Stdout)
		err = gauge.Write(file, r)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "keeperbench:", err)
		return 1
	}
	return 0
}

func parse(args []string) (p *plan, report string, err error) {
	p = new(plan)
	f := flag.NewFlagSet("keeperbench", flag.ContinueOnError)
	f.StringVar(&p.bin, "bin", "bin", "directory with zerokeeper and zeroctl")
	f.StringVar(&p.peers, "peers", "bin/peers", "directory with etcd and etcdload, which jepsen/peers builds")
	f.StringVar(&p.dir, "dir", "", "where the data directories are made, on the disk to be measured; empty: the one for temporary files")
	f.StringVar(&report, "report", "bench-keeper.json", "file for the report")
	f.IntVar(&p.rounds, "rounds", 3, "how often each group is started and measured")
	f.DurationVar(&p.duration, "duration", 5*time.Second, "of one point")
	f.DurationVar(&p.settle, "settle", 5*time.Second, "of writes by 64 clients after a group has started, not counted")
	f.DurationVar(&p.warmup, "warmup", time.Second, "before each point, not counted")
	f.IntVar(&p.size, "size", 256, "bytes of a value")
	f.IntVar(&p.keys, "keys", 10_000, "different keys")
	f.IntVar(&p.rate, "rate", 50, "writes a second that are watched")
	f.StringVar(&p.store, "store", "", "the keepers' --log-store; empty: their default")
	f.BoolVar(&p.plain, "plain", false, "measure an open fleet and etcd without TLS")
	only := f.String("only", "", "names of points, with commas between; empty: all")
	if err := f.Parse(args); err != nil {
		return nil, "", err
	}
	if f.NArg() > 0 {
		return nil, "", fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if p.rounds < 1 || p.rate < 1 || p.duration <= 0 || p.settle < 0 || p.warmup < 0 {
		return nil, "", errors.New("-rounds, -rate and -duration must be above 0, -settle and -warmup not below")
	}
	if p.points, err = pick(*only); err != nil {
		return nil, "", err
	}
	// The programs run in directories of their own.
	for _, dir := range []*string{&p.bin, &p.peers, &p.dir} {
		if *dir == "" {
			continue
		}
		if *dir, err = filepath.Abs(*dir); err != nil {
			return nil, "", err
		}
	}
	return p, report, nil
}

// pick finds the points that are named in a list.
func pick(list string) ([]point, error) {
	if list == "" {
		return points, nil
	}
	var picked []point
	for name := range strings.SplitSeq(list, ",") {
		found := false
		for _, p := range points {
			if p.name == name {
				picked, found = append(picked, p), true
			}
		}
		if !found {
			return nil, fmt.Errorf("-only: no point %q", name)
		}
	}
	return picked, nil
}
