package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/zerokeeper/zero/jepsen/bench/switches"
	"github.com/zerokeeper/zero/jepsen/chaos"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// builds returns the arms that take turns in a measurement: -bin, then -with.
func (f flags) builds() ([]chaos.Arm, error) {
	bin, err := filepath.Abs(f.bin)
	switch own := (chaos.Arm{Name: filepath.Base(bin), BinDir: bin}); {
	case err != nil || f.with == "none":
		return []chaos.Arm{own}, err
	case f.with == "open":
		return []chaos.Arm{{Name: "closed", BinDir: bin, Trust: api.TrustClosed}, {Name: "open", BinDir: bin, Trust: api.TrustOpen}}, nil
	case f.with == testkit.FlavorMariaDB:
		return []chaos.Arm{{Name: "mysql", BinDir: bin, Flavor: testkit.FlavorMySQL}, {Name: "mariadb", BinDir: bin, Flavor: testkit.FlavorMariaDB}}, nil
	default:
		other, err := otherBuild(bin, f.with)
		return []chaos.Arm{own, other}, err
	}
}

// otherBuild returns the build in dir, or else the newest release.
func otherBuild(bin, dir string) (chaos.Arm, error) {
	dir, err := filepath.Abs(cmp.Or(dir, release.Dir(bin, release.Newest())))
	if err != nil {
		return chaos.Arm{}, err
	}
	if _, err := os.Stat(filepath.Join(dir, "zerokeeper")); err != nil {
		return chaos.Arm{}, fmt.Errorf("no build to compare with: %w: run `make released`, or measure alone with -with none", err)
	}
	return chaos.Arm{Name: filepath.Base(dir), BinDir: dir}, nil
}

// measureSwitches needs neither namespaces nor faults.
func measureSwitches(f flags) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if f.elections > 0 {
		f.with = cmp.Or(f.with, "none")
	}
	arms, err := f.builds()
	if err != nil {
		return err
	}
	o := switches.Options{Count: max(f.switches, 1), Bare: !slices.Contains([]string{"none", "open", testkit.FlavorMariaDB}, f.with)}
	for _, arm := range arms {
		o.Arms = append(o.Arms, switches.Arm(arm))
	}
	if f.elections > 0 {
		o.Count = f.elections
		_, err := switches.Elections(ctx, os.Stdout, o)
		return err
	}
	report, err := switches.Measure(ctx, os.Stdout, o)
	if report != nil && f.report != "" {
		err = errors.Join(err, report.Write(f.report))
	}
	return err
}
