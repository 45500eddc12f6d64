// Command peerbench measures zero beside Galera on MariaDB, and beside Group Replication on MySQL.
//
//	peerbench [-bin DIR] [-report FILE] [-rounds N] [-duration D] [-events N] [-only mariadb|mysql] [-trends]
//
// Each system has three servers and one proxy, and syncs its redo and binary log at each commit. The peers keep their default
// failure timers, behind HAProxy. zero is configured as setup ships it.
// Replication and the servers' client connections are encrypted in all systems.
// Both systems of a flavour run at once, and take turns under sysbench. Each then moves its primary, and loses it in three ways.
// With -trends it measures only what the keepers' trends cost zero's writes.
//
// The exit code is 0 on success, 1 on failure or a lost write, and 64 for invalid flags.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// plan is what a run is asked to do.
type plan struct {
	bin, report, only string
	rounds, events    int
	duration          time.Duration
	trends            bool
}

func main() {
	var p plan
	f := flag.NewFlagSet("peerbench", flag.ContinueOnError)
	f.StringVar(&p.bin, "bin", "bin", "directory with zero's programs")
	f.StringVar(&p.report, "report", "bench-peers.json", "file for the report")
	f.StringVar(&p.only, "only", "", "mariadb or mysql; empty: both")
	f.IntVar(&p.rounds, "rounds", 5, "rounds of sysbench; 0: none")
	f.IntVar(&p.events, "events", 1, "how often each event is played; 0: never")
	f.DurationVar(&p.duration, "duration", 5*time.Second, "of one load, in whole seconds")
	f.BoolVar(&p.trends, "trends", false, "compare zero with and without the keepers' trends, and run no peer")
	if f.Parse(os.Args[1:]) != nil {
		os.Exit(64)
	}
	if f.NArg() > 0 || p.rounds < 0 || p.trends && p.rounds == 0 || p.events < 0 || p.duration < time.Second || p.only != "" && peers[p.only] == nil {
		f.Usage()
		os.Exit(64)
	}
	if err := p.run(); err != nil {
		fmt.Fprintln(os.Stderr, "peerbench:", err)
		os.Exit(1)
	}
}

func (p plan) run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := mysql.SetLogger(new(mysql.NopLogger)); err != nil { // connections are lost on purpose
		return err
	}
	if p.bin, err = filepath.Abs(p.bin); err != nil {
		return err
	}
	if p.trends {
		return p.trendsCost(ctx, cmp.Or(p.only, testkit.FlavorMariaDB))
	}
	var report []comparison
	for _, flavor := range []string{testkit.FlavorMariaDB, testkit.FlavorMySQL} {
		if p.only != "" && p.only != flavor {
			continue
		}
		c, err := p.compare(ctx, flavor)
		if err != nil {
			return fmt.Errorf("%s: %w", flavor, err)
		}
		report = append(report, c)
	}
	for _, c := range report {
		c.print(os.Stdout)
	}
	return gauge.Write(p.report, report)
}
