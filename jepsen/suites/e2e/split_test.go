package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestReadSplit plays only what stopped appliers decide. With -long it adds the faults.
func TestReadSplit(t *testing.T) { playReadSplit(t, "") }

func TestMySQLReadSplit(t *testing.T) {
	if !*long {
		t.Skip("runs with -long")
	}
	testkit.NeedMySQL(t)
	playReadSplit(t, testkit.FlavorMySQL)
}

// caughtUp is long, because a starved replica lags and then serves no read.
const caughtUp = 90 * time.Second

// playReadSplit plays on a primary, two replicas and two proxies. The last acts leave a dead and a filtered server.
func playReadSplit(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 12*time.Minute)
	var cfg stage.Config
	if *long {
		cfg.Switch = []string{"auto_failover: true", "auto_ack_after: 0"}
	}
	set, err := stage.Set(ctx, newFleetOf(t, flavor), cfg)
	succeeds(t, err)
	s := &scene{set}
	succeeds(t, s.Servers[0].Exec(ctx, "CREATE TABLE "+stage.Database+".regs (id INT PRIMARY KEY, n BIGINT NOT NULL)",
		"INSERT INTO "+stage.Database+".regs VALUES (0,0),(1,0),(2,0),(3,0)"))
	s.pushSplit(t, ctx, "", "")
	acts := []act{{"a stopped applier", s.splitStopped}, {"without the wait", s.splitControl}}
	if *long {
		acts = append(acts, act{"staleness", s.splitStaleness}, act{"observer", s.splitObserver}, act{"faults", s.splitFaults}, act{"filter", s.splitFilter})
	}
	for _, a := range acts {
		if !t.Run(a.name, func(t *testing.T) { a.run(t, ctx) }) {
			return
		}
	}
}

// pushSplit turns the split on, with further lines of the host group and of the user.
func (s *scene) pushSplit(t *testing.T, ctx context.Context, group, user string) {
	t.Helper()
	if !strings.Contains(group, "read:") {
		group += fmt.Sprintf("    read: \"%s, %s@3, %s\"\n", s.Servers[0].Addr(), s.Servers[1].Addr(), s.Servers[2].Addr())
	}
	text := strings.Replace(s.Config, "users:\n", group+"users:\n", 1) + "    read_split: true\n" + user
	s.ctl(t, ctx, exitOK, "config", "push", write(t, s.Fleet, "split.yaml", text))
}

func counted(t *testing.T, ctx context.Context, p *fleet.Proxy, metric, label string) float64 {
	t.Helper()
	sum, err := p.Counted(ctx, metric, label)
	succeeds(t, err)
	return sum
}

const onReplicas, onPrimary = "zero_proxy_replica_reads_total", "zero_proxy_primary_reads_total"

// routed repeats f until it raises a count of the first proxy. A starved replica lags, so no single read must reach one.
func (s *scene) routed(t *testing.T, ctx context.Context, metric, label string, f func()) {
	t.Helper()
	eventually(t, ctx, caughtUp, metric+" "+label, func(context.Context) error {
		before := counted(t, ctx, s.Proxies[0], metric, label)
		f()
		if counted(t, ctx, s.Proxies[0], metric, label) == before {
			return fmt.Errorf("the count stays at %v", before)
		}
		return nil
	})
}

func (s *scene) directConn(t *testing.T, ctx context.Context, server int) (conn *sql.Conn, end func()) {
	t.Helper()
	db, err := s.direct(s.Servers[server])
	succeeds(t, err)
	conn, err = db.Conn(ctx)
	succeeds(t, err)
	end = func() { _, _ = conn.Close(), db.Close() }
	t.Cleanup(end)
	return conn, end
}

// readsSay waits until "zeroctl group reads" prints each of the texts.
func (s *scene) readsSay(t *testing.T, ctx context.Context, texts ...string) {
	t.Helper()
	eventually(t, ctx, caughtUp, "zeroctl group reads", func(ctx context.Context) error {
		var out string
		err := s.Zeroctl(ctx, &out, "group", "reads", stage.Group)
		if err != nil || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

// stall blocks the appliers of some servers until the returned function is called. The servers still acknowledge.
func (s *scene) stall(t *testing.T, ctx context.Context, servers ...int) (resume func()) {
	t.Helper()
	succeeds(t, s.CaughtUp(ctx, s.group(t, ctx).Writable))
	var ends []func()
	for _, i := range servers {
		conn, end := s.directConn(t, ctx, i)
		do(t, ctx, conn, "BEGIN", "SELECT * FROM regs LOCK IN SHARE MODE")
		ends = append(ends, end)
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}

// checker writes rising numbers through each proxy, and reads them through all. A read is stale if it returns less than
// was acknowledged before it began.
type checker struct {
	acked        [2]atomic.Int64
	reads, stale atomic.Int64
	failure      atomic.Pointer[error]     // of a read
	awaited      atomic.Pointer[time.Time] // since when the test waits for a replica; nil: it does not
	stop         func()
}

// await makes the writers pause ever longer, from two seconds on, until done is called. A starved replica never catches
// up with writers at full speed, and then serves no read.
func (c *checker) await() (done func()) {
	c.awaited.Store(new(time.Now()))
	return func() { c.awaited.Store(nil) }
}

// pause is the time between two writes, beyond the least.
func (c *checker) pause() time.Duration {
	if since := c.awaited.Load(); since != nil {
		return (time.Since(*since) - 2*time.Second) / 4
	}
	return 0
}

func (s *scene) check(t *testing.T, ctx context.Context, proxies ...*fleet.Proxy) *checker {
	t.Helper()
	c, all := new(checker), new(sync.WaitGroup)
	var over atomic.Bool
	c.stop = func() { over.Store(true); all.Wait() }
	for i, p := range proxies {
		db, err := s.Open(p)
		succeeds(t, err)
		t.Cleanup(func() { _ = db.Close() })
		all.Go(func() {
			for n := time.Now().UnixMicro(); !over.Load(); n++ {
				if _, err := db.ExecContext(ctx, fmt.Sprintf("UPDATE regs SET n=GREATEST(n,%d) WHERE id=%d", n, i)); err == nil {
					c.acked[i].Store(n)
				}
				wrote := time.Now()
				for rests := true; rests; rests = !over.Load() && time.Since(wrote) < c.pause() {
					time.Sleep(2 * time.Millisecond) // paces the load
				}
			}
		})
		for id := range proxies {
			conn := s.client(t, ctx, p)
			all.Go(func() {
				for ; !over.Load(); time.Sleep(time.Millisecond) {
					least, n := c.acked[id].Load(), int64(0)
					if err := conn.QueryRowContext(ctx, fmt.Sprint("SELECT n FROM regs WHERE id=", id)).Scan(&n); err != nil {
						c.failure.Store(&err)
						return
					}
					c.reads.Add(1)
					if n < least {
						c.stale.Add(1)
					}
				}
			})
		}
	}
	t.Cleanup(c.stop)
	return c
}

// serves waits until each proxy has read from each of the servers, and has written.
func (s *scene) serves(t *testing.T, ctx context.Context, c *checker, when string, servers ...int) {
	t.Helper()
	for n, p := range s.Proxies {
		for _, i := range servers {
			before, wrote := counted(t, ctx, p, onReplicas, s.Servers[i].Addr()), c.acked[n].Load()
			done := c.await()
			eventually(t, ctx, caughtUp, when+": reads on "+s.Servers[i].Name(), func(context.Context) error {
				c.verify(t, when)
				if served := counted(t, ctx, p, onReplicas, s.Servers[i].Addr()) - before; served < 5 || c.acked[n].Load() == wrote {
					return fmt.Errorf("%v through %s, or no write", served, p.Name())
				}
				return nil
			})
			done()
		}
	}
}

func (c *checker) verify(t *testing.T, when string) {
	t.Helper()
	if err := c.failure.Load(); err != nil {
		t.Fatalf("%s: a read failed: %v", when, *err)
	}
	if n := c.stale.Load(); n > 0 {
		t.Fatalf("%s: %d of %d reads were stale", when, n, c.reads.Load())
	}
}

// splitStopped: no read is stale while the replica with most of the weight applies nothing.
func (s *scene) splitStopped(t *testing.T, ctx context.Context) {
	conn := s.client(t, ctx, s.Proxies[0])
	s.routed(t, ctx, onReplicas, s.Servers[1].Addr(), func() { value(t, ctx, conn, "SELECT COUNT(*) FROM regs") })
	resume := s.stall(t, ctx, 1)
	c := s.check(t, ctx, s.Proxies...)
	s.serves(t, ctx, c, "a replica lags", 2)
	done := c.await()
	s.readsSay(t, ctx, "serves", "it is the primary", "behind")
	done()
	c.stop()
	resume()
	c.verify(t, "a replica lags")
}

// splitControl: with the same stopped applier, the checker finds a stale read at a proxy that does not wait.
func (s *scene) splitControl(t *testing.T, ctx context.Context) {
	path := filepath.Join(os.Getenv("ZERO_BIN"), "control", "zeroproxy") // of `make control-build`
	if _, err := os.Stat(path); err != nil {
		path = filepath.Join(t.TempDir(), "zeroproxy")
		if out, err := exec.CommandContext(ctx, "go", "build", "-tags", "noreadwait", "-o", path, "../../../cli/zeroproxy").CombinedOutput(); err != nil {
			t.Fatalf("build the control: %v: %s", err, out)
		}
	}
	broken, err := s.Fleet.StartProxy(ctx, fleet.ProxyConfig{Name: "control", Cluster: stage.Cluster, Process: fleet.Process{Path: path}})
	succeeds(t, err)
	resume := s.stall(t, ctx, 1)
	c := s.check(t, ctx, broken)
	eventually(t, ctx, caughtUp, "a stale read", func(context.Context) error {
		if c.stale.Load() == 0 {
			return fmt.Errorf("none of %d reads", c.reads.Load())
		}
		return nil
	})
	c.stop()
	resume()
	t.Logf("without the wait, %d of %d reads were stale", c.stale.Load(), c.reads.Load())
	succeeds(t, broken.Stop(ctx))
}

// splitStaleness: a user with a bound reads from replicas that lag, and still sees the session's own write.
func (s *scene) splitStaleness(t *testing.T, ctx context.Context) {
	s.pushSplit(t, ctx, "", "    max_staleness: 1h\n")
	const read = "SELECT n FROM regs WHERE id=2"
	reader, writer := s.client(t, ctx, s.Proxies[0]), s.client(t, ctx, s.Proxies[0])
	s.routed(t, ctx, onReplicas, "", func() { value(t, ctx, reader, read) })
	defer s.stall(t, ctx, 1, 2)()
	do(t, ctx, writer, "UPDATE regs SET n=7 WHERE id=2")
	if got := value(t, ctx, writer, read); got != "7" {
		t.Errorf("the writer reads %s", got)
	}
	eventually(t, ctx, settled, "a read within the bound", func(ctx context.Context) error {
		if got := value(t, ctx, reader, read); got != "0" {
			return fmt.Errorf("it returns %s", got)
		}
		return nil
	})
	s.pushSplit(t, ctx, "", "    max_staleness: 1ms\n")
	if got := value(t, ctx, reader, read); got != "7" {
		t.Errorf("past the bound, a read returns %s", got)
	}
}

// splitObserver: an observer serves reads, but none while no recorded replica can vouch, and none out of zero's hands.
func (s *scene) splitObserver(t *testing.T, ctx context.Context) {
	observer := s.Servers[2].Addr()
	s.pushSplit(t, ctx, fmt.Sprintf("    observers: %q\n    read: %[1]q\n", observer), "")
	s.recorded(t, ctx, 1)
	conn := s.client(t, ctx, s.Proxies[0])
	read := func() { value(t, ctx, conn, "SELECT n FROM regs WHERE id=3") }
	s.routed(t, ctx, onReplicas, observer, read)
	resume := s.stall(t, ctx, 1)
	do(t, ctx, conn, "UPDATE regs SET n=n+1 WHERE id=3")
	s.routed(t, ctx, onPrimary, "doubt", read)
	resume()
	s.routed(t, ctx, onReplicas, observer, read)
	s.ctl(t, ctx, exitOK, s.take(2)...)
	s.routed(t, ctx, onPrimary, "no-replica", read)
	s.giveBack(t, ctx, 2)
	s.pushSplit(t, ctx, "", "")
	s.recorded(t, ctx, 1, 2)
}

// splitFaults: no read at two proxies is stale or fails, and replicas serve reads after each fault. Each kind of fault
// comes twice, in a drawn order and on drawn servers. A failover ends them.
func (s *scene) splitFaults(t *testing.T, ctx context.Context) {
	draw := testkit.Rand(t.Name())
	faults := slices.Repeat([]string{"lag", "hang", "restart", "switch"}, 2)
	draw.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	c := s.check(t, ctx, s.Proxies...)
	for _, fault := range faults {
		primary, replicas := s.others(t, ctx)
		s.recorded(t, ctx, replicas...)
		s.serves(t, ctx, c, "before the "+fault, replicas...)
		i := draw.IntN(2)
		hit, spared := replicas[i], replicas[1-i]
		switch fault {
		case "lag":
			resume := s.stall(t, ctx, hit)
			s.serves(t, ctx, c, fault, spared)
			resume()
		case "hang":
			succeeds(t, s.Servers[hit].Pause(ctx))
			s.serves(t, ctx, c, fault, spared)
			succeeds(t, s.Servers[hit].Resume())
		case "restart":
			succeeds(t, s.Servers[hit].Kill())
			s.serves(t, ctx, c, fault, spared)
			s.startServer(t, ctx, hit)
		case "switch":
			s.healthy(t, ctx)
			s.switchTo(t, ctx, hit)
			s.serves(t, ctx, c, fault, primary, spared)
		}
	}
	old, replicas := s.others(t, ctx)
	s.recorded(t, ctx, replicas...)
	s.healthy(t, ctx)
	succeeds(t, s.Servers[old].Kill())
	eventually(t, ctx, caughtUp, "a failover", func(ctx context.Context) error {
		if g := s.group(t, ctx); g.Writable == old {
			return fmt.Errorf("the primary is still %s", g.Primary)
		}
		return nil
	})
	s.serves(t, ctx, c, "after a failover", 3-old-s.group(t, ctx).Writable)
	c.stop()
	c.verify(t, "at the end")
	t.Logf("%d reads, none stale; replicas served %v of the first proxy's", c.reads.Load(), counted(t, ctx, s.Proxies[0], onReplicas, ""))
}

// splitFilter: the keepers take the last replica out once its agent has seen a filter.
func (s *scene) splitFilter(t *testing.T, ctx context.Context) {
	_, replicas := s.others(t, ctx)
	server := s.Servers[replicas[slices.IndexFunc(replicas, func(i int) bool { return s.Servers[i].Running() })]]
	eventually(t, ctx, settled, "a filter", func(ctx context.Context) error {
		return server.Exec(ctx, server.SQL("STOP SLAVE SQL_THREAD"),
			server.Pick("SET GLOBAL replicate_ignore_db='none'", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB=(none)"), server.SQL("START SLAVE SQL_THREAD"))
	})
	s.readsSay(t, ctx, "it has or had the filters")
	conn := s.client(t, ctx, s.Proxies[0])
	s.routed(t, ctx, onPrimary, "no-replica", func() { value(t, ctx, conn, "SELECT COUNT(*) FROM regs") })
}
