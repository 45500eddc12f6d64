package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/lease"
)

// The shape of the load and of the play.
const (
	connections   = 8                     // to each proxy
	clients       = 2 * connections       // to both
	every         = 40 * time.Millisecond // between two writes of a connection, if the machine keeps up
	after         = time.Second           // observation time after a switch ends
	killSpan      = lease.Default + after // observation time after the leader's kill; a lease that nobody renews ends within it
	electionLimit = 8 * time.Second
	putEvery      = 20 * time.Millisecond // between two tries to write through the keepers
	verifyLimit   = 60 * time.Second      // for the replicas to catch up, and the count
)

// demo is one run.
type demo struct {
	fleet *fleet.Fleet
	stage *stage.Stage
	load  *load.Load
	dbs   []*sql.DB
	began time.Time

	switches int // how many to measure, instead of the play; 0: play
	kills    int // likewise
	primary  int // index of the server that is the primary at the end
	dead     *fleet.Maria
	replay   bool // the application's user has that key
	errant   bool // the killed server returns with a transaction that no other server has

	consoleURL        string
	dialArgs, dialURL string // of the service that the demo has tried
}

// measures reports whether the run repeats one event instead of the play.
func (d *demo) measures() bool { return d.switches+d.kills > 0 }

// say prints a progress line.
func (d *demo) say(format string, args ...any) {
	fmt.Printf("%6.1fs  %s\n", time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

// play runs the scenes and makes the report.
func (d *demo) play(ctx context.Context) (*report, error) {
	var err error
	cfg := stage.Config{Say: d.say, Replay: d.replay, HostNames: true}
	if d.kills > 0 {
		cfg.Switch = stage.Unattended
	}
	if d.stage, err = stage.Set(ctx, d.fleet, cfg); err != nil {
		return nil, err
	}
	if !d.measures() { // a measurement runs without the console's polls
		if err := d.serveConsole(ctx); err != nil {
			return nil, err
		}
	}
	if err := d.startLoad(ctx); err != nil {
		return nil, err
	}
	defer d.load.Stop()
	r := &report{Kills: d.kills, Reasons: map[string]int{}}
	if r.ServerVersion, err = d.stage.Servers[0].Version(ctx); err != nil {
		return nil, err
	}
	if d.measures() {
		err := d.manySwitches(ctx, r)
		if err == nil && d.kills > 0 {
			err = d.manyKills(ctx, r)
		}
		d.load.Stop()
		return r, errors.Join(err, d.examine(ctx, r))
	}
	d.say("writing: %d connections to each of %d proxies, half of them transactions", connections, len(d.stage.Proxies))
	for _, scene := range []func(context.Context, *report) error{
		func(ctx context.Context, r *report) error { return d.plannedSwitch(ctx, r, 1) },
		d.killLeader,
		func(ctx context.Context, r *report) error { return d.plannedSwitch(ctx, r, 0) },
		d.killPrimary,
	} {
		if err := d.baseline(ctx, r); err != nil {
			return nil, err
		}
		if err := scene(ctx, r); err != nil {
			return nil, err
		}
	}
	return r, d.examine(ctx, r)
}

// afterReport brings the killed server back, and tries a service. The report does not wait for that, because it may take a clone.
func (d *demo) afterReport(ctx context.Context) error {
	fmt.Println()
	if err := d.rejoin(ctx); err != nil {
		return err
	}
	return d.tryService(ctx)
}

// manySwitches measures d.switches planned switches back and forth.
func (d *demo) manySwitches(ctx context.Context, r *report) error {
	for i := range d.switches {
		if err := d.baseline(ctx, r); err != nil {
			return err
		}
		if err := d.plannedSwitch(ctx, r, (i+1)%2); err != nil {
			return err
		}
	}
	d.primary = d.switches % 2
	return nil
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

func (d *demo) startLoad(ctx context.Context) error {
	for _, p := range d.stage.Proxies {
		db, err := d.stage.Open(p)
		if err != nil {
			return err
		}
		db.SetMaxIdleConns(connections)
		d.dbs = append(d.dbs, db)
	}
	if err := load.Prepare(ctx, d.dbs[0]); err != nil {
		return err
	}
	d.load = load.Start(context.WithoutCancel(ctx), load.Config{DBs: d.dbs, Connections: connections, Every: every, Timeout: 30 * time.Second})
	return nil
}

// plannedSwitch moves the primary with zeroctl.
func (d *demo) plannedSwitch(ctx context.Context, r *report, to int) error {
	if err := d.fleet.AwaitSettled(ctx, stage.Group, to); err != nil {
		return err
	}
	name := d.stage.Agents[to].Name()
	d.say("zeroctl switchover %s --to %s", stage.Group, name)
	begin := time.Now()
	var out string
	if err := d.stage.Zeroctl(ctx, &out, "-o", "json", "switchover", stage.Group, "--to", name, "--reason", "demonstration"); err != nil {
		return err
	}
	end := time.Now()
	if err := wait(ctx, after); err != nil {
		return err
	}
	span := load.Span{From: begin, To: end.Add(after)}
	s := switchReport{Kind: "planned", Blackout: ms(d.load.Gap(span)), Steady: ms(d.load.Gap(load.Span{From: begin.Add(-steady), To: begin}))}
	s.count(d.load.Failures(span))
	s.ID, s.Took = switchID(out), ms(end.Sub(begin))
	r.Switches = append(r.Switches, s)
	d.say("%s is the primary now: the longest pause between two acknowledged writes was %.0f ms (normal: %.0f ms), %d client errors", name, s.Blackout, s.Steady, s.total())
	return nil
}

// switchID finds the switch's id in zeroctl's answer.
func switchID(out string) string {
	var answer struct {
		Switch struct {
			ID string `json:"id"`
		} `json:"switch"`
	}
	if json.Unmarshal([]byte(out), &answer) != nil {
		return ""
	}
	return answer.Switch.ID
}

// killLeader kills the leading keeper, and measures the keepers' outage and the effect on the proxies' clients.
func (d *demo) killLeader(ctx context.Context, r *report) error {
	leader, err := d.fleet.Leader(ctx)
	if err != nil {
		return err
	}
	d.say("kill -9 of the leading keeper, %s", leader.Name())
	begin := time.Now()
	if err := leader.Kill(); err != nil {
		return err
	}
	for {
		attempt, cancel := context.WithTimeout(ctx, 20*time.Second)
		err := d.stage.Zeroctl(attempt, nil, "section", "put", "demo", "after-kill", "here again")
		cancel()
		if err == nil {
			break
		}
		if time.Since(begin) > electionLimit {
			return fmt.Errorf("no keeper took a write %s after the leader was killed: %w", electionLimit, err)
		}
		if err := wait(ctx, putEvery); err != nil {
			return err
		}
	}
	back := time.Since(begin)
	if err := wait(ctx, max(after, killSpan-back)); err != nil {
		return err
	}
	span := load.Span{From: begin, To: time.Now()}
	k := &keeperReport{Gap: ms(d.load.Gap(span)), Steady: ms(d.load.Gap(load.Span{From: begin.Add(-steady), To: begin})), PutAfter: ms(back)}
	k.count(d.load.Failures(span))
	r.KeeperKill = k
	d.say("another keeper leads: `zeroctl section put` worked again %.0f ms after the kill; through the proxies the longest pause was %.0f ms (normal: %.0f ms), %d client errors", k.PutAfter, k.Gap, k.Steady, k.total())
	if err := leader.Start(ctx); err != nil {
		return fmt.Errorf("restart %s: %w", leader.Name(), err)
	}
	d.say("%s is back", leader.Name())
	return d.stage.Healthy(ctx)
}

// examine counts the rows on every server, directly.
func (d *demo) examine(ctx context.Context, r *report) error {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	d.say("counting the rows on every server")
	if err := d.stage.CaughtUp(ctx, d.primary); err != nil {
		return err
	}
	for _, server := range d.stage.Servers {
		if server == d.dead {
			continue
		}
		loss, err := d.load.Examine(ctx, server.DB(), stage.Database)
		if err != nil {
			return fmt.Errorf("%s: %w", server.Name(), err)
		}
		r.RowsLost = max(r.RowsLost, len(loss.Lost))
		r.RowsDoubled = max(r.RowsDoubled, len(loss.Doubled))
		r.RowsPartial = max(r.RowsPartial, len(loss.Partial))
		untrue, err := d.load.FalseAnswers(ctx, server.DB(), stage.Database)
		if err != nil {
			return fmt.Errorf("%s: %w", server.Name(), err)
		}
		r.FalseOKs = max(r.FalseOKs, len(untrue.Confirmed))
		r.FalseRollbacks = max(r.FalseRollbacks, len(untrue.RolledBack))
	}
	_, r.RowsAcknowledged = d.load.Acknowledged()
	r.every = d.load.Every()
	whole := d.load.Span()
	writes, _ := d.load.Acknowledged()
	r.WritesPerSecond = float64(writes) / whole.To.Sub(whole.From).Seconds()
	r.LatencyP50, r.LatencyP99 = ms(d.load.Latency(whole, 50)), ms(d.load.Latency(whole, 99))
	failures := d.load.Failures(whole)
	r.ClientErrors = len(failures)
	for _, f := range failures {
		r.Reasons[f.Reason()]++
		if f.Unknown() {
			r.OutcomesUnknown++
		}
	}
	if r.RowsAcknowledged == 0 {
		return errors.New("no write was acknowledged: there is nothing to report")
	}
	return nil
}

// awaitReadiness waits until nothing needs a look, so that the newcomer's first status is healthy. The agents
// notice the returned server at their next rehearsal.
func (d *demo) awaitReadiness(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	err := testkit.Poll(ctx, 10*lookEvery, func(ctx context.Context) error {
		result, err := d.fleet.Zeroctl(ctx, "-o", "json", "status")
		if err != nil {
			return err
		}
		var status struct{ Trouble []string }
		if err := json.Unmarshal([]byte(result.Stdout), &status); err != nil || len(status.Trouble) == 0 {
			return err
		}
		return errors.New(strings.Join(status.Trouble, "; "))
	})
	if err != nil {
		d.say("something still needs a look: %v", err)
	}
}

// settings are all that zeroctl needs in its environment.
func (d *demo) settings() []string {
	settings := []string{"ZERO_KEEPERS=" + d.fleet.KeeperAddrs()}
	if d.fleet.Closed() {
		settings = append(settings, "ZERO_IDENTITY="+d.fleet.IdentityFile())
	}
	return settings
}

// lookAround prints commands for exploring the running fleet.
func (d *demo) lookAround(w io.Writer) {
	fmt.Fprintf(w, "\nEverything stays up for a look around, until Ctrl-C. docs/start/quickstart.md goes on from here.\n\n  %s\n\n  export %s\n",
		d.consoleURL, strings.Join(d.settings(), " "))
	for _, command := range []string{"status", "switch list", "switch show " + stage.Group + "-1", "switchover " + stage.Group + " --reason 'to see it'", "events", "console --login", "--help"} {
		fmt.Fprintf(w, "  bin/zeroctl %s\n", command)
	}
	for _, p := range d.stage.Proxies {
		fmt.Fprintf(w, "  %s -h 127.0.0.1 -P %s -u %s -p%s %s    # through %s\n", d.stage.Servers[0].Pick("mariadb", testkit.MySQLProgram("mysql")),
			port(p.MySQL()), stage.AppUser, d.stage.Password(), stage.Database, p.Name())
	}
	for _, k := range d.stage.Keepers {
		fmt.Fprintf(w, "  curl %s\n", k.URL("/metrics"))
	}
	fmt.Fprintf(w, "  logs: %s/*.log\n", d.fleet.Dir())
	d.serviceHelp(w)
}
