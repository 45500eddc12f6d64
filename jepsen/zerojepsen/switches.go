package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/switches"
)

// builds returns the directories of the programs that take turns in a measurement: -bin, then -with.
func (f flags) builds() ([]string, error) {
	bin, err := filepath.Abs(f.bin)
	if err != nil || f.with == "none" {
		return []string{bin}, err
	}
	releases := release.Names()
	with, err := filepath.Abs(cmp.Or(f.with, release.Dir(bin, releases[len(releases)-1])))
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(with, "zerokeeper")); err != nil {
		return nil, fmt.Errorf("no build to compare with: %w: run `make released`, or measure alone with -with none", err)
	}
	return []string{bin, with}, nil
}

// measureSwitches needs neither namespaces nor faults.
func measureSwitches(f flags) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if f.elections > 0 {
		f.with = cmp.Or(f.with, "none")
	}
	dirs, err := f.builds()
	if err != nil {
		return err
	}
	o := switches.Options{Count: max(f.switches, 1), Bare: f.with != "none"}
	for _, dir := range dirs {
		o.Arms = append(o.Arms, switches.Arm{Name: filepath.Base(dir), BinDir: dir})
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
