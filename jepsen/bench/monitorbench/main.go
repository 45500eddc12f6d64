// Command monitorbench measures three keepers that take values from simulated Zabbix proxies.
//
//	monitorbench [-bin DIR] [-dir DIR] [-report FILE] [-rounds N] [-duration D] [-values N] [-only NAME,…]
//
// Each scene starts its own keepers. The exit code is 1 if a scene fails or misses a target, and 64 for invalid flags.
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
	"github.com/zerokeeper/zero/jepsen/fleet"
)

const sceneTimeout = 30 * time.Minute

// run is the plan and the results of one invocation.
type run struct {
	bin, dir, report string
	scenes           []string
	rounds, values   int
	duration         time.Duration

	figures map[string]float64
	missed  []error
}

var scenes = map[string]func(*run, context.Context, *fleet.Fleet) error{
	"intake": (*run).intake, "sections": (*run).sections, "switch": (*run).switches, "volume": (*run).volume,
}

func main() {
	r, err := parse(os.Args[1:])
	code := 64
	if err == nil {
		code, err = 1, r.measure()
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "monitorbench:", err)
		os.Exit(code)
	}
}

func parse(args []string) (r *run, err error) {
	r = &run{figures: map[string]float64{}, scenes: []string{"intake", "sections", "switch", "volume"}}
	f := flag.NewFlagSet("monitorbench", flag.ContinueOnError)
	f.StringVar(&r.bin, "bin", "bin", "directory with zero's programs")
	f.StringVar(&r.dir, "dir", "", "parent of the data directories, on the disk to be measured; default: the temporary directory")
	f.StringVar(&r.report, "report", "bench-monitor.json", "file for the report")
	f.IntVar(&r.rounds, "rounds", 5, "measurements with and without values")
	f.DurationVar(&r.duration, "duration", 3*time.Second, "length of one measurement")
	f.IntVar(&r.values, "values", 10_000_000, "values that the volume scene stores")
	only := f.String("only", "", "scenes, separated by commas; default: "+strings.Join(r.scenes, ","))
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 || r.rounds < 1 || r.duration < time.Second || r.values < proxyCount*batchSize {
		return nil, fmt.Errorf("want only flags, with at least -rounds 1, -duration 1s and -values %d", proxyCount*batchSize)
	}
	if *only != "" {
		r.scenes = strings.Split(*only, ",")
	}
	for _, name := range r.scenes {
		if scenes[name] == nil {
			return nil, fmt.Errorf("no scene %q: see -help", name)
		}
	}
	r.bin, err = filepath.Abs(r.bin)
	return r, err
}

func (r *run) measure() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, name := range r.scenes {
		if err := r.play(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return errors.Join(append(r.missed, gauge.Write(r.report, r.figures))...)
}

func (r *run) play(ctx context.Context, scene string) error {
	ctx, cancel := context.WithTimeout(ctx, sceneTimeout)
	defer cancel()
	syscall.Sync() // flush the previous scene's dirty pages
	f, err := fleet.New(fleet.Options{BinDir: r.bin, TempDir: r.dir, KeepOnFailure: true})
	if err != nil {
		return err
	}
	if err = scenes[scene](r, ctx, f); err != nil {
		f.Fail()
	}
	return errors.Join(err, f.Close())
}

func (r *run) note(name string, value float64) {
	r.figures[name] = value
	fmt.Printf("%-32s %12.2f\n", name, value)
}

func (r *run) atMost(name string, value, target float64) {
	r.note(name, value)
	if value > target {
		r.missed = append(r.missed, fmt.Errorf("%s is %.2f, above the target %.2f", name, value, target))
	}
}

func (r *run) atLeast(name string, value, target float64) {
	r.note(name, value)
	if value < target {
		r.missed = append(r.missed, fmt.Errorf("%s is %.2f, below the target %.2f", name, value, target))
	}
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
