package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// replicaLinks is what a primary has of its replicas when its server ends.
type replicaLinks int

const (
	healthyReplicas replicaLinks = iota
	silentReplicas               // they are cut off, so commits wait
	noReplicas                   // their connections are closed too, so a shutdown confirms those commits at once
)

// An ending is a way in which a primary's server ends.
type ending struct {
	name     string
	replicas replicaLinks
	shutdown bool // SIGTERM without the service's stop hook, instead of SIGKILL
	// startsCutOff keeps the replicas away until the server runs again, so that its agent cannot cut the binary log (R45).
	startsCutOff bool
}

var (
	crash          = ending{name: "primary killed"}
	lonelyCrash    = ending{name: "primary killed while commits wait", replicas: silentReplicas}
	uncutCrash     = ending{name: "primary killed, and started while cut off", replicas: silentReplicas, startsCutOff: true}
	shutdown       = ending{name: "primary shut down", shutdown: true}
	silentShutdown = ending{name: "primary shut down beside silent replicas", replicas: silentReplicas, shutdown: true}
	lonelyShutdown = ending{name: "primary shut down without replicas", replicas: noReplicas, shutdown: true}
)

// failsOver reports whether another server must take over. A shutdown's log may hold what no replica has (R32).
func (e ending) failsOver() bool { return !e.shutdown || e.replicas == healthyReplicas }

const (
	// waitingFor lets commits pile up behind a cut. It is far shorter than a lease.
	waitingFor = 200 * time.Millisecond
	// absentFor is how long a primary that must not be replaced stays away. A wrong failover would end within that time.
	absentFor = 2 * time.Second
	// fullRounds are the endings of all lanes of G19-full. Five of six are kills.
	fullRounds = 120
)

// slowShutdown is the log line expected about a shutdown that waits for silent replicas.
var slowShutdown = []string{`zeroagent\.agent: killing the database server: .*it has to be fenced for a failover`}

func init() {
	scenario := func(name, family, title, policy string, play func(*endingRun, context.Context) error) *Scenario {
		s := &Scenario{
			Name: name, Family: family, Title: title, Invariants: "I3 I4 I5 I6 I8 I12 I14", Longer: true,
			Nodes: 3, Fabric: bridged, Limit: 5 * time.Minute, Most: 0.3, Quiet: slices.Concat(fencing, deadLines, noSuccessor, slowShutdown),
			Data: &dataPlan{Flavor: testkit.FlavorMySQL, Proxies: 2, Databases: 3, Switch: []string{"policy: " + policy}},
			Play: func(ctx context.Context, r *Run) error { return play(newEndingRun(r), ctx) },
		}
		register(s)
		return s
	}
	scenario("G19", "", "MySQL: the primary is killed and shut down, and returns without a person", "lossless",
		func(g *endingRun, ctx context.Context) error {
			return g.play(ctx, g.Data.startReaders(ctx), lonelyCrash, shutdown)
		})
	for lane := range lanesPerKind {
		scenario(fmt.Sprintf("G19-full-%d", lane+1), "G19-full", "the same with 100 kills and 20 shutdowns in all", "lossless",
			func(g *endingRun, ctx context.Context) error {
				g.draw = rand.New(rand.NewPCG(g.Seed, uint64(lane)))
				return g.play(ctx, g.Data.startReaders(ctx), schedule(g.draw, cmp.Or(g.Rounds, fullRounds/lanesPerKind))...)
			}).Limit = fullRounds * time.Minute
	}

	// The controls give up one protection each, and the checkers must see the effect.
	lost := scenario("G19-lost", "G19-controls", "a failover may lose what a shutdown has confirmed", "available",
		func(g *endingRun, ctx context.Context) error {
			return g.play(ctx, g.Data.startReaders(ctx), lonelyShutdown)
		})
	lost.Control, lost.Finds = "policy available", lostWrite
	phantoms := scenario("G19-phantom", "G19-controls", "readers bypass the proxies, and meet a recovered primary", "lossless",
		func(g *endingRun, ctx context.Context) error {
			return g.play(ctx, g.Data.startDirectReaders(ctx), uncutCrash)
		})
	phantoms.Control, phantoms.Finds = "direct readers", phantom
	phantoms.Data.RestartAtOnce = true
}

// schedule draws the order of endings. Each six of them have five kills and a shutdown. Every tenth kill, and every second
// shutdown, meets commits that wait.
func schedule(draw *rand.Rand, rounds int) (all []ending) {
	shutdowns := []ending{shutdown, silentShutdown, shutdown, lonelyShutdown}
	for i := draw.IntN(len(shutdowns)); len(all) < rounds; i++ {
		six := []ending{crash, crash, crash, crash, []ending{crash, lonelyCrash}[i%2], shutdowns[i%len(shutdowns)]}
		draw.Shuffle(len(six), func(i, j int) { six[i], six[j] = six[j], six[i] })
		all = append(all, six...)
	}
	return all[:rounds]
}

// endingRun is a run of G19.
type endingRun struct {
	*Run
	draw    *rand.Rand
	audited int64 // the audits cover the writes above this id
	clones  int
	pauses  map[string][]time.Duration // by ending: until another server acknowledged a write
	returns []time.Duration            // from the old primary's start to a healthy group
}

func newEndingRun(r *Run) *endingRun {
	return &endingRun{Run: r, draw: r.newRand(), pauses: map[string][]time.Duration{}}
}

// play ends the primary again and again, under writers and readers. Each time the group must become healthy by itself.
func (g *endingRun) play(ctx context.Context, read *readers, all ...ending) error {
	g.readers = read
	defer g.readers.stop()
	defer g.writers.bypassProxies(ctx)()
	played := map[bool]int{}
	for _, e := range all {
		if g.Duration > 0 && g.Timeline.Since() > g.Duration {
			break
		}
		whole, err := g.round(ctx, e)
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
		if !whole {
			break
		}
		played[e.shutdown]++
	}
	g.Stat("kills", played[false])
	g.Stat("shutdowns", played[true])
	g.Stat("clones", g.clones)
	for name, pauses := range g.pauses {
		g.Stat("pause_ms "+name, spread(pauses))
	}
	g.Stat("return_to_healthy_ms", spread(g.returns))
	return nil
}

// round ends the primary's server, leaves time for a failover, and lets the host start the server again. It reports whether the group
// became healthy.
func (g *endingRun) round(ctx context.Context, e ending) (whole bool, err error) {
	now, err := g.sides(ctx)
	if err != nil {
		return false, err
	}
	old := g.hostAt(now.primary)
	uuid, err := old.Value(ctx, "SELECT @@server_uuid")
	if err != nil {
		return false, err
	}
	g.writers.eased.Store(false)
	wait(ctx, lossSpread+time.Duration(g.draw.Int64N(int64(lossSpread))))
	g.Timeline.Inject(e.name, "%s", old.Name())
	if err := g.isolate(ctx, now, e.replicas); err != nil {
		return false, err
	}
	ended, newest := g.Timeline.Since(), g.writers.last.Load()
	g.writers.awaitOther(uuid, ended)
	if e.shutdown {
		ease := time.AfterFunc(absentFor, func() { g.writers.eased.Store(true) }) // the process needs 10 s to end
		err = old.StopServer(ctx)
		ease.Stop()
	} else {
		err = old.KillServer()
	}
	if !e.startsCutOff {
		err = errors.Join(err, g.Quorum.net.Set(nil))
	}
	if err != nil {
		return false, err
	}
	replaced := g.takenOver(ctx, e, ended)
	g.writers.eased.Store(true) // MySQL's start and its clone need the cores
	if replaced {
		if err := g.auditPrimary(ctx); err != nil {
			return false, err
		}
	}
	back := g.Timeline.Since()
	if err := g.raise(ctx, old, e); err != nil {
		return false, err
	}
	if err := g.serving(ctx); err != nil {
		g.Data.disorder = true
		g.Violation("I8: %s: the group was not healthy %v after the server's return: %v", e.name, g.Data.recovery(wholeAgain), err)
		return false, nil
	}
	g.returns = append(g.returns, g.Timeline.Since()-back)
	g.Timeline.Note("the group is healthy")
	again, err := old.Value(ctx, "SELECT @@server_uuid")
	if again != uuid {
		g.clones++
	}
	err = errors.Join(err, g.auditReturned(ctx, old))
	g.audited = newest
	return true, err
}

// raise lets the host start the server again.
func (g *endingRun) raise(ctx context.Context, old *DBHost, e ending) error {
	if err := old.Raise(); err != nil || !e.startsCutOff {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, wholeAgain)
	defer cancel()
	return errors.Join(testkit.Poll(ctx, 50*time.Millisecond, old.Ping), g.Quorum.net.Set(nil))
}

// isolate takes the replicas away from the primary.
func (g *endingRun) isolate(ctx context.Context, now sides, replicas replicaLinks) error {
	if replicas == healthyReplicas {
		return nil
	}
	if err := g.Quorum.net.Set(part(rules{}, []int{now.primary}, without(now.databases, now.primary))); err != nil {
		return err
	}
	wait(ctx, waitingFor)
	if replicas == silentReplicas {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	primary := g.hostAt(now.primary)
	dumps, err := primary.Rows(ctx, "SELECT ID FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'")
	if err != nil {
		return err
	}
	for _, dump := range dumps {
		_ = primary.Exec(ctx, "KILL "+dump["ID"]) // it may be gone; the wait below notices a survivor
	}
	return primary.WaitAcknowledgers(ctx, 0)
}

// takenOver waits until another server acknowledges a write, and reports whether one did.
func (g *endingRun) takenOver(ctx context.Context, e ending, ended time.Duration) bool {
	limit := absentFor
	if e.failsOver() {
		limit = lossLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var first time.Duration
	err := testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) (err error) {
		first, err = g.writers.otherAcked()
		return err
	})
	switch {
	case err == nil:
		g.pauses[e.name] = append(g.pauses[e.name], first-ended)
		g.Timeline.Bite(e.name, fmt.Sprintf("another server acknowledged a write after %v", (first-ended).Round(time.Millisecond)))
	case e.failsOver():
		g.Violation("I12: %s: no other server acknowledged a write within %v", e.name, limit)
	default:
		g.Timeline.Bite(e.name, "the group waits for its primary")
	}
	return err == nil
}
