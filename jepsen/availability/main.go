// Availability plays the same troubles on a fleet of zeroctl setup and on one plain server, and compares what they cost.
// jepsen/README.md describes the method. It needs root.
//
// It exits with 1 if a bound is broken, and otherwise with 2 if the run failed or a trouble stayed void.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

type options struct {
	bin, release, flavor, only, report string
	seed                               uint64
	count, binlogMiB, tables           int
	patience, allowance                time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory with the package, the released packages and the hosts' image")
	flag.StringVar(&o.release, "release", "", "released commit whose package is installed; empty: this tree's")
	flag.StringVar(&o.flavor, "flavor", "", "mariadb or mysql; empty: both in turn")
	flag.StringVar(&o.only, "only", "", "play these troubles instead of drawn ones: KIND[@TARGET][:LENGTH],...")
	flag.StringVar(&o.report, "report", "bin/availability.json", "file for the results")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of the troubles; 0: a random one")
	flag.IntVar(&o.count, "count", 50, "number of drawn troubles")
	flag.IntVar(&o.binlogMiB, "binlog", 128, "max_binlog_size in MiB, 64 to 1024")
	flag.IntVar(&o.tables, "tables", 2000, "number of small tables")
	flag.DurationVar(&o.patience, "patience", time.Minute, "time after a trouble until a person is called")
	flag.DurationVar(&o.allowance, "allowance", defaultAllowance, "how much longer than the plain server the fleet may be without writes")
	flag.Parse()
	log.SetFlags(log.Ltime)
	reports, err := run(o)
	if err != nil {
		log.Print("availability: ", err)
	}
	os.Exit(exitCode(reports, err))
}

func run(o options) ([]report, error) {
	if o.seed == 0 {
		o.seed = 1 + rand.Uint64N(1_000_000)
	}
	troubles, errTroubles := sequence(o.seed, o.count, o.only)
	flavors, errFlavors := o.flavors()
	deb, errPackage := o.debianPackage()
	if err := errors.Join(errTroubles, errFlavors, errPackage); err != nil {
		return nil, err
	}
	if o.binlogMiB < 64 || o.binlogMiB > 1024 {
		return nil, fmt.Errorf("a binary log of %d MiB: want 64 to 1024", o.binlogMiB)
	}
	if _, err := enter.Enter(fault.TierA); err != nil {
		return nil, err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var reports []report
	var failed error
	for _, flavor := range flavors {
		r := report{Flavor: flavor, Package: deb, Seed: o.seed, BinlogMiB: o.binlogMiB}
		log.Print(r.title())
		o.flavor = flavor
		err := withSite(ctx, o, deb, func(s *site) error { return s.playAll(ctx, troubles, &r) })
		if err != nil {
			r.Error = err.Error()
		}
		reports = append(reports, r)
		failed = errors.Join(failed, err, r.print(os.Stdout), save(o.report, reports))
		if ctx.Err() != nil {
			return reports, errors.Join(failed, ctx.Err())
		}
	}
	return reports, failed
}

func (o options) flavors() ([]string, error) {
	both := []string{testkit.FlavorMariaDB, testkit.FlavorMySQL}
	switch {
	case o.flavor == "":
		return both, nil
	case slices.Contains(both, o.flavor):
		return []string{o.flavor}, nil
	}
	return nil, fmt.Errorf("the flavour %q: want one of %v", o.flavor, both)
}

func (o options) debianPackage() (string, error) {
	pattern := filepath.Join(o.bin, "zero_*.deb")
	if o.release != "" {
		names := slices.DeleteFunc(release.Names(), func(name string) bool { return !release.HasSetup(name) })
		i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(o.release, name) })
		if i < 0 {
			return "", fmt.Errorf("the release %q: want one that has zeroctl setup: %v", o.release, names)
		}
		pattern = filepath.Join(release.Dir(o.bin, names[i]), "zero.deb")
	}
	found, err := filepath.Glob(pattern)
	if err != nil {
		return "", fmt.Errorf("look for %s: %w", pattern, err)
	}
	if len(found) != 1 {
		return "", fmt.Errorf("%d files match %s, want one: make availability builds it", len(found), pattern)
	}
	return found[0], nil
}
