// Command zerojepsen runs the scenarios of package chaos. It is a program, not a test, because it restarts itself in namespaces, takes
// flags and may run for hours.
//
//	zerojepsen [-bin DIR] [-only G1,G2] [-seed N] [-count N] [-nodes N] [-rounds N]
//	           [-duration D] [-soak D] [-keep DIR] [-report FILE] [-list] [-full] [-sound] [-alone]
//	           [-log-store boltdb|wal] [-part I/N] [-cases REGEXP]
//	           [-kills N | -calm D | -dbkill N | -dbcut N | -dbcutleader N]
//	           [-profile default|fast] [-with DIR|open|mariadb|none]
//	zerojepsen -switches N | -elections N [-bin DIR] [-with DIR|open|mariadb|none] [-report FILE]
//	zerojepsen -build [-bin DIR]
//
// Without -only it runs the standard scenarios and all controls once. The same seed gives the same schedule of faults. ZERO_CHAOS_TIER
// sets the minimum tier. CI requires A, because only that tier can cut a disk's power.
//
// Scenarios use the ordinary zerokeeper where possible. zerokeeper-clock differs only in time.Now. zerokeeper-control serves the controls,
// and tier C because it can dial through relays. -build compiles these variants. `make released` compiles the releases for G13.
//
// The measurements of switches and of losses of the primary run the programs of -bin in turns with the newest release, and print the ratios.
// With -with open they compare a closed and an open fleet of -bin, and with -with mariadb a fleet of MySQL and one of MariaDB.
// ZERO_FLAVOR=mysql gives every scenario MySQL servers.
//
// The exit code is 0 only if no run failed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/chaos"
	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
	"github.com/zerokeeper/zero/jepsen/fault/proc"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

type flags struct {
	bin, only, keep, report string
	seed                    uint64
	count, nodes, rounds    int
	duration, soak          time.Duration
	list, build             bool
	sound, full, alone      bool
	short                   bool
	kills                   int
	calm                    time.Duration
	profile, logStore       string
	switches, elections     int
	with                    string
	part                    chaos.Part
	cases                   *regexp.Regexp
	losses                  [3]int // how often the primary is lost, by lossFlags
}

// lossFlags are the measurements of losses of the primary.
var lossFlags = [3]struct {
	name, usage string
	kind        chaos.Loss
}{
	{"dbkill", "measure so many deaths of the primary's mysqld instead, its agent alive", chaos.ServerKilled},
	{"dbcut", "measure so many silent losses of the primary's host instead", chaos.HostCut},
	{"dbcutleader", "measure so many silent losses of the primary's host instead, with the keepers' leader on it", chaos.HostCutLeader},
}

func main() {
	var f flags
	flag.StringVar(&f.bin, "bin", "bin", "directory with the programs, and those that -build adds")
	flag.StringVar(&f.only, "only", "", "names of scenarios, with commas between; empty: all")
	flag.StringVar(&f.keep, "keep", "jepsen-runs", "directory for what runs leave that are not green")
	flag.StringVar(&f.report, "report", "", "file for the report, JSON; empty: none")
	flag.Uint64Var(&f.seed, "seed", 0, "of the first run; 0: ZERO_SEED, which is a number or the word random, or else 1")
	flag.IntVar(&f.count, "count", 1, "how often each scenario runs, each time with the next seed")
	flag.IntVar(&f.rounds, "rounds", 0, "endings of the primary in each of the two lanes of G19 with -full; 0: 60")
	flag.IntVar(&f.nodes, "nodes", 0, "keepers; 0: as the scenario says")
	flag.DurationVar(&f.duration, "duration", 0, "of the disturbed part of a run; 0: one pass over its faults")
	flag.DurationVar(&f.soak, "soak", 0, "run scenarios in random order until so much time is over or one is not green")
	flag.BoolVar(&f.list, "list", false, "list the scenarios and end")
	flag.BoolVar(&f.full, "full", false, "run the whole matrix of the scenarios that are named and have one (G8)")
	flag.Var(&f.part, "part", "with -full: run one part of G8's matrix, such as 2/6; the parts do not depend on the seed")
	flag.Func("cases", "with -full: run the cases of G8 whose names match this regular expression", func(text string) (err error) {
		f.cases, err = regexp.Compile(text)
		return err
	})
	flag.BoolVar(&f.sound, "sound", false, "run the controls of the switch with programs that are whole: they must not be found out")
	flag.BoolVar(&f.short, "short", false, "leave out the controls, the variants and the moved clocks, unless -only names them")
	flag.BoolVar(&f.alone, "alone", false, "run one scenario at a time, as a machine needs that has other work")
	flag.BoolVar(&f.build, "build", false, "build the other programs that runs need into -bin, and end")
	flag.IntVar(&f.kills, "kills", 0, "measure so many deaths of the leader instead")
	flag.DurationVar(&f.calm, "calm", 0, "count the elections and failovers under full load for so long instead")
	for i, l := range lossFlags {
		flag.IntVar(&f.losses[i], l.name, 0, l.usage)
	}
	flag.StringVar(&f.profile, "profile", "default", "--raft-profile of the keepers that are measured")
	flag.StringVar(&f.logStore, "log-store", "", "--log-store of all keepers; empty: as the scenario says")
	flag.IntVar(&f.switches, "switches", 0, "measure so many planned switches instead")
	flag.IntVar(&f.elections, "elections", 0, "measure what so many deaths and pauses of the leader do to the primary's lease instead")
	flag.StringVar(&f.with, "with", "", "directory with the build that takes turns with -bin in a measurement of switches or losses; empty: the newest release; open: -bin again, in an open fleet; mariadb: -bin on MySQL beside -bin on MariaDB; none: no other")
	flag.Parse()
	if !f.full && (f.part != chaos.Part{} || f.cases != nil) {
		fail(errors.New("-part and -cases select from a whole matrix: add -only G8 -full"))
	}
	if f.switches > 0 || f.elections > 0 {
		if err := measureSwitches(f); err != nil {
			fail(err)
		}
		return
	}
	if f.build {
		if err := chaos.Build(context.Background(), f.bin, !f.short); err != nil {
			fail(err)
		}
		return
	}
	if f.list {
		chaos.List(os.Stdout)
		return
	}
	want, err := enter.Wanted()
	if err != nil {
		fail(err)
	}
	tier, err := enter.Enter(want) // does not return in the outer process
	if err != nil {
		fail(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, tier, f))
}

// run is the exit code.
func run(ctx context.Context, tier fault.Tier, f flags) int {
	fmt.Printf("tier %s: %s\n", tier, enter.Probe())
	if _, err := proc.Sweep(); err != nil { // what a killed run may have left
		fail(err)
	}
	var only []string
	if f.only != "" {
		only = strings.Split(f.only, ",")
	}
	if f.full {
		only = chaos.Full(only)
	}
	picked, err := chaos.Scenarios(only, f.soak > 0)
	if err != nil {
		fail(err)
	}
	if f.short && len(only) == 0 {
		picked = chaos.Short(picked)
	}
	if f.seed == 0 {
		f.seed = testkit.Seed()
	}
	fmt.Printf("seed %d; the same again: make jepsen SEED=%d\n", f.seed, f.seed)
	for _, path := range []*string{&f.bin, &f.keep} {
		if *path, err = filepath.Abs(*path); err != nil {
			fail(err)
		}
	}
	opts := chaos.Options{Tier: tier, BinDir: f.bin, KeepDir: f.keep, Seed: f.seed, Duration: f.duration, Nodes: f.nodes, Sound: f.sound, Alone: f.alone, LogStore: f.logStore}
	opts.Part, opts.Cases, opts.Rounds = f.part, f.cases, f.rounds
	switch {
	case f.kills > 0:
		err = chaos.MeasureKills(ctx, os.Stdout, opts, f.kills, f.profile)
	case f.calm > 0:
		err = chaos.MeasureCalm(ctx, os.Stdout, opts, f.calm, f.profile)
	}
	measured := f.kills > 0 || f.calm > 0
	for i, l := range lossFlags {
		if f.losses[i] > 0 && !measured {
			measured = true
			plan := chaos.LossPlan{Kind: l.kind, Count: f.losses[i], Profile: f.profile, Report: f.report}
			if plan.Builds, err = f.builds(); err == nil {
				err = chaos.MeasureLoss(ctx, os.Stdout, opts, plan)
			}
		}
	}
	if err != nil {
		fail(err)
	}
	if measured {
		return 0
	}
	var results []chaos.Result
	if f.soak > 0 {
		results = chaos.Soak(ctx, os.Stdout, picked, opts, f.soak)
	} else {
		results = chaos.Series(ctx, os.Stdout, picked, opts, f.count)
	}
	if f.report != "" {
		if err := chaos.WriteReport(f.report, results); err != nil {
			fail(err)
		}
	}
	if !chaos.Summarize(os.Stdout, results) || ctx.Err() != nil {
		return 1
	}
	return 0
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "zerojepsen:", err)
	os.Exit(1)
}
