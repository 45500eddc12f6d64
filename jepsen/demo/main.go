// Command demo runs zero on one machine: three keepers, two proxies, and three database servers with their agents. Under load it switches
// the primary, kills the leading keeper, switches back and kills the primary. A console shows the play. Then it reports what the clients saw.
//
//	demo [-bin DIR] [-flavor mariadb|mysql] [-once] [-report FILE] [-switches N] [-kills N] [-errant] [-replay=false]
//
// With -switches it measures that many planned switches instead, and with -kills that many kills of the primary.
// With -replay=false it shows the errors that the key replay spares the clients.
// With -errant the killed server cannot rejoin, so auto_clone rebuilds it.
//
// The demo uses only a user's tools, and counts rows directly on the servers. `make demo-control` uses a proxy that holds no writes, and
// the demo must then fail.
//
// blackout_ms is the longest gap between acknowledged writes, from a switch's request until a second after its end. steady_gap_ms is the
// same measure over the second before, and shows the machine's noise.
//
// The exit code is 0 only if no row was lost or duplicated, no answer was false, and no client saw an error. The application's user has
// replay, so the primary's death may fail only a transaction that gets another answer from the new primary.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// limit bounds the whole demonstration, without the time to look around.
const limit = 5 * time.Minute

func main() {
	bin := flag.String("bin", "", "directory with zerokeeper, zeroproxy, zeroagent and zeroctl; they are built when it is empty")
	flavor := flag.String("flavor", "", "of the servers, mariadb or mysql; empty: what ZERO_FLAVOR says, or mariadb")
	once := flag.Bool("once", false, "end after the report")
	report := flag.String("report", "demo-report.json", "file for the report")
	switches := flag.Int("switches", 0, "measure so many switchovers instead of the play, and end")
	kills := flag.Int("kills", 0, "measure so many kills of the primary instead of the play, and end")
	replay := flag.Bool("replay", true, "give the application's user the key replay")
	errant := flag.Bool("errant", false, "give the killed server an errant transaction, so that it needs a clone")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	d := &demo{began: time.Now(), switches: *switches, kills: *kills, errant: *errant, replay: *replay}
	os.Exit(d.run(ctx, fleet.Options{BinDir: *bin, Flavor: *flavor, KeepOnFailure: true}, *report, *once || d.measures()))
}

// run is the demonstration; its result is the exit code.
func (d *demo) run(ctx context.Context, opts fleet.Options, reportFile string, once bool) int {
	if once { // it measures pauses, and its load would starve the fleets of tests
		notice := time.AfterFunc(2*time.Second, func() { fmt.Fprintln(os.Stderr, "waiting until the fleets of other tests have ended") })
		place, err := fleet.TakePlace(ctx, fleet.Machine)
		notice.Stop()
		if err != nil {
			return fail(err)
		}
		defer place.Release()
		d.began = time.Now()
	}
	f, err := fleet.New(opts)
	if err != nil {
		return fail(err)
	}
	d.fleet = f
	playing, cancel := context.WithTimeout(ctx, limit+time.Duration(d.switches)*10*time.Second+time.Duration(d.kills)*time.Minute)
	defer cancel()
	report, err := d.play(playing)
	if err == nil {
		err = report.write(reportFile)
	}
	if err == nil {
		report.print(os.Stdout)
		err = report.verdict()
	}
	if err == nil && !d.measures() {
		err = d.afterReport(playing)
	}
	if err != nil {
		f.Fail()
	}
	if err == nil && !once {
		d.awaitReadiness(ctx)
		d.lookAround(os.Stdout)
		<-ctx.Done()
		fmt.Println("\nstopping everything")
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fail(err)
	}
	return 0
}

func fail(err error) int {
	fmt.Fprintln(os.Stderr, "demo:", err)
	return 1
}
