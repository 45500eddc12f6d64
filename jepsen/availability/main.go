// Availability plays the same troubles on a fleet of zeroctl setup and on one plain server, and compares what they cost.
// With -life it draws a site, and plays commands and faults that overlap on that fleet alone.
// With -idle it measures what a fleet uses while no client sends anything.
// jepsen/README.md and DESIGN.md describe the methods. It needs root, and runs in the root of the checkout.
//
// It exits with 1 if a bound or a check is broken, and otherwise with 2 if the run failed or a trouble stayed void.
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
	bin, release, beside, flavor, only, report string
	life, crowded                              bool
	words, part                                string // of a life's site and steps
	seed                                       uint64
	count, binlogMiB, tables                   int
	patience, allowance                        time.Duration
	span                                       time.Duration // of an idle fleet's sample; 0: the run measures none
}

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory with the package, the released packages and the hosts' image")
	flag.StringVar(&o.release, "release", "", "the last release's commit, whose package is installed; empty: this tree's")
	flag.StringVar(&o.beside, "beside", "", "released commit whose package plays the same troubles first, to compare the pauses")
	flag.StringVar(&o.flavor, "flavor", "", "mariadb or mysql; empty: both in turn")
	flag.StringVar(&o.only, "only", "", "play these troubles instead of drawn ones: KIND[@TARGET][:LENGTH][+BACKGROUND],..., or the sets nightly and failovers")
	flag.StringVar(&o.report, "report", "bin/availability.json", "file for the results")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of the troubles; 0: a random one")
	flag.IntVar(&o.count, "count", 0, "number of drawn troubles, or rounds of the named ones; 0: nightly and 50 drawn ones, one round, or 5 with -beside")
	flag.IntVar(&o.binlogMiB, "binlog", 128, "max_binlog_size in MiB, 64 to 1024")
	flag.IntVar(&o.tables, "tables", 2000, "number of small tables")
	flag.DurationVar(&o.patience, "patience", time.Minute, "time after a trouble until a person is called")
	flag.DurationVar(&o.allowance, "allowance", defaultAllowance, "how much longer than the plain server the fleet may be without writes")
	flag.BoolVar(&o.life, "life", false, "play one life of a fleet; -only then names its steps, and -count is their number")
	flag.StringVar(&o.words, "site", "", "words that a life's site has instead of drawn ones, such as adopted,two,pool")
	flag.StringVar(&o.part, "part", "", "play only the steps FIRST-LAST of a life")
	flag.DurationVar(&o.span, "idle", 0, "measure an idle fleet for this long, instead of playing troubles")
	flag.BoolVar(&o.crowded, "crowded", true, "measure the idle fleet again, with 5,000 tables and 2,000 idle clients")
	flag.Parse()
	log.SetFlags(log.Ltime)
	code, err := run(o)
	if err != nil {
		log.Print("availability: ", err)
	}
	os.Exit(code)
}

// run returns the exit code.
func run(o options) (int, error) {
	if o.seed == 0 {
		o.seed = 1 + rand.Uint64N(1_000_000)
	}
	if o.binlogMiB < 64 || o.binlogMiB > 1024 {
		return 2, fmt.Errorf("a binary log of %d MiB: want 64 to 1024", o.binlogMiB)
	}
	if o.life {
		return runLife(o)
	}
	reports, err := runMeasurements(o)
	return exitCode(reports, err), err
}

func runMeasurements(o options) ([]report, error) {
	troubles, errTroubles := o.troubles()
	flavors, errFlavors := o.flavors()
	packages, errPackage := o.packages()
	if err := errors.Join(errTroubles, errFlavors, errPackage); err != nil {
		return nil, err
	}
	if _, err := enter.Enter(fault.TierA); err != nil {
		return nil, err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.span > 0 {
		return nil, runIdle(ctx, o, flavors, packages)
	}
	var reports []report
	var failed error
	for _, flavor := range flavors {
		for i, p := range packages {
			r := report{Flavor: flavor, Package: p.path, Seed: o.seed, BinlogMiB: o.binlogMiB, Baseline: i < len(packages)-1}
			log.Print(r.title())
			o.flavor, o.release = flavor, p.release
			err := withSite(ctx, o, usualLayout(), p.path, func(s *site) error { return s.playAll(ctx, troubles, &r) })
			if err != nil {
				r.Error = err.Error()
			}
			if i > 0 {
				r.Beside = compare(r, reports[len(reports)-1])
			}
			reports = append(reports, r)
			failed = errors.Join(failed, err, r.print(os.Stdout), save(o.report, reports))
			if ctx.Err() != nil {
				return reports, errors.Join(failed, ctx.Err())
			}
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

// debianPackage is a package of zero. That of this tree has no release.
type debianPackage struct{ release, path string }

// packages returns the package to judge, after the one that it is compared with.
func (o options) packages() ([]debianPackage, error) {
	judged, err := o.packageOf(o.release)
	if err != nil || o.beside == "" {
		return []debianPackage{judged}, err
	}
	baseline, err := o.packageOf(o.beside)
	return []debianPackage{baseline, judged}, err
}

func (o options) packageOf(commit string) (p debianPackage, _ error) {
	pattern := filepath.Join(o.bin, "zero_*.deb")
	if commit != "" {
		p.release = release.Newest()
		if !strings.HasPrefix(commit, p.release) {
			return p, fmt.Errorf("the release %q: want the last one, %s", commit, p.release)
		}
		pattern = filepath.Join(release.Dir(o.bin, p.release), "zero.deb")
	}
	found, err := filepath.Glob(pattern)
	if err != nil {
		return p, fmt.Errorf("look for %s: %w", pattern, err)
	}
	if len(found) != 1 {
		return p, fmt.Errorf("%d files match %s, want one: make availability builds it", len(found), pattern)
	}
	p.path = found[0]
	return p, nil
}
