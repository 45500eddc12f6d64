package sites

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFigures(t *testing.T)      { figures(t, "") }
func TestMySQLFigures(t *testing.T) { figures(t, api.FlavorMySQL) }

// figures measures at a round trip of 40 ms between the sites.
func figures(t *testing.T, flavor string) {
	if !*long {
		t.Skip("only with -long")
	}
	fleet.Reserve(t, fleet.Machine)
	s := paired(t, flavor, 2)
	_, err := s.a.db.ExecContext(t.Context(), "CREATE TABLE ticks (n BIGINT AUTO_INCREMENT PRIMARY KEY)")
	succeeds(t, err)
	s.measureLag()
	s.measureMoves()
	s.measureRate()
}

// measureLag times rows from their commit at the main site until a client of the standby sees them. That includes the lag of the
// main site's own replica, for which the change feed waits.
func (s *scene) measureLag() {
	const rate, timed, seconds = 200, 20, 40 // timed rows are among the writes of a second
	t, ctx := s.t, s.t.Context()
	c := write(t, rate-timed, s.a.db)
	defer c.Stop()
	replica, standby := &arrivals{db: s.a.Servers[1-s.a.primary()].DB()}, &arrivals{db: s.b.db}
	var committed []time.Time
	for tick, end := time.Tick(time.Second/timed), time.Now().Add(3*seconds*time.Second); len(standby.lags) < timed*seconds; <-tick {
		if time.Now().After(end) {
			t.Fatalf("only %d rows have arrived; last error: %v", len(standby.lags), standby.err)
		}
		_, err := s.a.db.ExecContext(ctx, fmt.Sprintf("INSERT INTO ticks VALUES (%d)", len(committed)+1))
		succeeds(t, err)
		committed = append(committed, time.Now())
		replica.look(ctx, committed)
		standby.look(ctx, committed)
	}
	writes, _ := c.Acknowledged()
	t.Logf("FIGURE lag at %.0f writes a second: median %v, p99 %v; of the main site's replica: %v, %v",
		float64(writes+len(committed))/time.Since(c.Span().From).Seconds(),
		standby.percentile(50), standby.percentile(99), replica.percentile(50), replica.percentile(99))
	if standby.percentile(99) > 2*time.Second {
		testkit.MissedSpeed(t, "the lag is above 2 s")
	}
}

// arrivals has the lag of each timed row at one server.
type arrivals struct {
	db   *sql.DB
	lags []time.Duration
	err  error // of the last look; the table may still be on its way
}

func (a *arrivals) look(ctx context.Context, committed []time.Time) {
	var newest int
	a.err = a.db.QueryRowContext(ctx, "SELECT MAX(n) FROM "+stage.Database+".ticks").Scan(&newest)
	for len(a.lags) < newest {
		a.lags = append(a.lags, time.Since(committed[len(a.lags)]))
	}
}

func (a *arrivals) percentile(p int) time.Duration {
	return slices.Sorted(slices.Values(a.lags))[len(a.lags)*p/100].Round(time.Millisecond)
}

func (s *scene) measureMoves() {
	c, before := write(s.t, 200, s.a.db, s.b.db), s.pids()
	var pauses []time.Duration
	for from, to := s.a, s.b; len(pauses) < 10; from, to = to, from {
		began := time.Now()
		to.ctl(command("promote")...)
		c.awaitWrites(400)
		pauses = append(pauses, c.Gap(load.Span{From: began, To: time.Now()}).Round(time.Millisecond))
		from.awaitFollowing()
	}
	s.t.Logf("FIGURE pauses of ten moves: %v", pauses)
	c.agreeWith(s.a, s.b)
	if slices.Max(pauses) > 3*time.Second {
		testkit.MissedSpeed(s.t, "a move took over 3 s")
	}
	if !slices.Equal(before, s.pids()) {
		s.t.Error("a server has restarted")
	}
}

// measureRate alternates between the standby and a plain asynchronous replica. Both only receive meanwhile, because their
// appliers would share the main site's processors and disk here.
func (s *scene) measureRate() {
	t, ctx := s.t, s.t.Context()
	primary, standby, plain := s.a.Servers[s.a.primary()], s.b.Servers[s.b.primary()], s.plainServer(s.b)
	succeeds(t, plain.PointAt(ctx, primary, s.a.Replication))
	locker, err := standby.DB().Conn(ctx)
	succeeds(t, err)
	defer locker.Close()
	_, err = locker.ExecContext(ctx, "LOCK TABLES "+stage.Database+".ticks READ")
	succeeds(t, err)

	var ratios []float64
	for range 5 {
		succeeds(t, plain.Exec(ctx, plain.SQL("START SLAVE IO_THREAD")))
		succeeds(t, plain.WaitReceived(ctx, primary.Instance))
		succeeds(t, primary.WaitAcknowledgers(ctx, 1)) // neither far server acknowledges
		s.cutStandby()
		succeeds(t, s.a.Proxies[0].Restart(ctx)) // ends the feed, which would go on filling its buffers
		withPlain := s.a.rate()

		succeeds(t, plain.Exec(ctx, plain.SQL("STOP SLAVE IO_THREAD")))
		succeeds(t, s.a.Proxies[0].Restart(ctx)) // so that both rates are those of a new process
		s.link(farLink)
		s.awaitReceived(primary, standby)
		withStandby := s.a.rate()
		s.awaitReceived(primary, standby)
		ratios = append(ratios, withStandby/withPlain)
		t.Logf("FIGURE writes a second: %.0f with the standby, %.0f with the plain replica", withStandby, withPlain)
	}
	slices.Sort(ratios)
	t.Logf("FIGURE ratios of the write rate: %.2f", ratios)
}

// cutStandby leaves the link only to the second site's plain server.
func (s *scene) cutStandby() {
	s.linkHosts(func(far int) fault.Rule {
		if far == plainHost {
			return farLink
		}
		return fault.Rule{Cut: true}
	})
}

func (s *scene) awaitReceived(primary, standby *fleet.Maria) {
	end, err := primary.BinlogEnd(s.t.Context())
	succeeds(s.t, err)
	patience.Await(s.t, "the standby has received everything", func(ctx context.Context) error {
		row, err := standby.Row(ctx, standby.Pick("SHOW SLAVE 'zero_source' STATUS", "SHOW REPLICA STATUS FOR CHANNEL 'zero_source'"))
		if read := row[standby.Pick("Read_Master_Log_Pos", "Read_Source_Log_Pos")]; err == nil && read != end["Position"] {
			return fmt.Errorf("it is at %s of %s", read, end["Position"])
		}
		return err
	})
}

// rate returns the inserts a second of eight clients that never pause.
func (x *site) rate() float64 {
	const writers, span = 8, 4 * time.Second
	x.db.SetMaxIdleConns(writers)
	patience.Await(x.t, "the proxy", x.db.PingContext)
	var done atomic.Int64
	var writing sync.WaitGroup
	began := time.Now()
	for range writers {
		writing.Go(func() {
			for time.Since(began) < span {
				if _, err := x.db.ExecContext(x.t.Context(), "INSERT INTO ticks () VALUES ()"); err != nil {
					x.t.Error(err)
					return
				}
				done.Add(1)
			}
		})
	}
	writing.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}
