package mysql

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// stopCase is a client whose session is about to be stopped.
type stopCase struct {
	*rawClient
	p                *testProxy
	primary, replica *mariadb
	reason           stopReason
	table            string // empty at first, and used by this case alone
}

// TestStopReasons stops a session for each reason in each situation. A drain lets running work finish. Every other reason
// ends the session at once, and tells a waiting client what became of its statement.
func TestStopReasons(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	situations := []struct {
		name string
		play func(*stopCase)
	}{
		{"idle", (*stopCase).idle}, {"transaction", (*stopCase).inTransaction}, {"held", (*stopCase).held},
		{"reading", (*stopCase).reading}, {"writing", (*stopCase).writing}, {"replica", (*stopCase).readingOnReplica},
	}
	for _, features := range []string{"plain", "pool", "split", "pool_split"} {
		split := strings.Contains(features, "split")
		for _, situation := range situations {
			if situation.name == "replica" && !split {
				continue
			}
			for reason := stopNone + 1; reason < stopReasons; reason++ {
				name := fmt.Sprintf("%s_%s_%d", features, situation.name, reason)
				t.Run(name, func(t *testing.T) {
					if reason.String() == "" {
						t.Fatal("the reason has no text")
					}
					c := &stopCase{primary: a, replica: b, reason: reason, table: name}
					if split {
						c.p = splitProxy(t, a, b)
					} else {
						c.p = newProxy(t, a.addr, unhurried)
					}
					if strings.Contains(features, "pool") {
						c.p.pooled(PoolLimits{Max: 2})
					}
					c.rawClient = c.p.patientRaw(t, poolCaps)
					situation.play(c)
					patiently(t, "the session ends", func() bool { return c.p.session(c.id) == nil })
					c.dropped()
					if st := c.p.Stats(); st.Panics != 0 || st.Backends != 0 || c.p.gate.InFlight() != 0 {
						t.Errorf("the session has left %d tickets, and %+v", c.p.gate.InFlight(), st)
					}
				})
			}
		}
	}
}

func (c *stopCase) stop() { c.p.session(c.id).ctl.end(c.reason) }

func (c *stopCase) awaitIdle() {
	patiently(c.t, "the session is idle", func() bool { idle, _ := c.p.resting(); return idle })
}

// threadOn returns the id of the server's thread that runs a statement, or "".
func (c *stopCase) threadOn(server *mariadb, statement string) string {
	return server.scalar(c.t, "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE INFO=?", statement)
}

func (c *stopCase) wantError(code uint16, text string) {
	c.t.Helper()
	if e := c.result().err; e == nil || e.Code != code || !strings.Contains(e.Message, text) {
		c.t.Errorf("got %v, want error %d with %q", e, code, text)
	}
}

// wantRefusal expects the error for a statement that has changed nothing.
func (c *stopCase) wantRefusal() {
	c.t.Helper()
	if text, ok := map[stopReason]string{stopDemoted: "is a standby", stopFrozen: "is frozen"}[c.reason]; ok {
		c.wantError(packet.CodeReadOnly, text)
	} else if text, ok := map[stopReason]string{stopKilled: "killed", stopRemoved: "user was removed", stopRewound: "was restored to an earlier time"}[c.reason]; ok {
		c.wantError(packet.CodeConnectionKilled, text)
	} else {
		c.wantError(packet.CodeServerShutdown, "shutdown")
	}
}

func (c *stopCase) wantRows(want string) {
	c.t.Helper()
	if got := c.primary.scalar(c.t, "SELECT COUNT(*) FROM shop."+c.table+" FOR UPDATE"); got != want { // waits for an open transaction
		c.t.Errorf("the table has %s rows, want %s", got, want)
	}
}

func (c *stopCase) idle() {
	c.must("SELECT name FROM here")
	c.awaitIdle()
	c.stop()
}

func (c *stopCase) inTransaction() {
	c.must("CREATE TABLE " + c.table + " (a INT)")
	c.must("BEGIN")
	c.must("INSERT " + c.table + " VALUES (1)")
	c.awaitIdle()
	c.stop()
	if c.reason != stopDrain {
		c.wantRows("0")
		return
	}
	c.must("COMMIT")
	c.wantRows("1")
}

func (c *stopCase) held() {
	c.must("CREATE TABLE " + c.table + " (a INT)")
	c.p.gate.Hold()
	c.send(packet.ComQuery, []byte("INSERT "+c.table+" VALUES (1)")...)
	patiently(c.t, "the write is held", func() bool { return c.p.Stats().Held == 1 })
	c.stop()
	c.wantRefusal()
	c.wantRows("0")
}

func (c *stopCase) reading() {
	c.running("SELECT @@port FROM "+c.table, packet.CodeConnectionKilled) // the variable keeps the read on the primary
}

func (c *stopCase) writing() { c.running("INSERT "+c.table+" VALUES (1)", packet.CodeOutcomeUnknown) }

// running stops the session while its statement waits for a table lock on the primary.
func (c *stopCase) running(statement string, code uint16) {
	unlock := c.primary.lockTable(c.t, c.table)
	c.send(packet.ComQuery, []byte(statement)...)
	patiently(c.t, "the statement runs", func() bool { return c.threadOn(c.primary, statement) != "" })
	c.stop()
	if c.reason != stopDrain {
		c.wantError(code, c.reason.String())
		unlock()
		return
	}
	unlock()
	if e := c.result().err; e != nil {
		c.t.Errorf("a drain has ended the statement: %v", e)
	}
}

func (c *stopCase) readingOnReplica() {
	statement, thread := "SELECT SLEEP(pause) "+c.table+" FROM here", ""
	var sent uint64
	patiently(c.t, "the replica runs the read", func() bool {
		if c.p.Stats().Queries == sent { // while the replica lags, the primary answers at once
			if sent++; sent > 1 {
				c.result()
			}
			c.send(packet.ComQuery, []byte(statement)...)
		}
		thread = c.threadOn(c.replica, statement)
		return thread != ""
	})
	c.stop()
	if c.reason != stopDrain {
		c.wantRefusal()
		_, _ = c.replica.root.Exec("KILL " + thread) // the server may have noticed the closed connection
		return
	}
	c.replica.exec(c.t, "KILL QUERY "+thread) // ends the SLEEP
	if e := c.result().err; e != nil && e.Code != packet.CodeQueryInterrupted {
		c.t.Errorf("a drain has ended the read: %v", e)
	}
}

func TestPanicEndsOneSessionAndIsCounted(t *testing.T) {
	var broken atomic.Bool
	p := newProxy(t, (&fakeServer{}).start(t).addr, func(cfg *Config) {
		cfg.AwaitGreeting = func(context.Context) {
			if broken.Load() {
				panic("a fault")
			}
		}
	})
	defer p.stats.panics.Store(0) // newProxy fails a test that has had a panic
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(p.QueryMetrics())
	wantPanics := func(want float64) {
		t.Helper()
		got, err := registry.Gather()
		counts := map[string]float64{}
		for _, family := range got {
			counts[family.GetName()] = family.Metric[0].GetCounter().GetValue()
		}
		if panics, ok := counts["zero_proxy_session_panics_total"]; err != nil || !ok || panics != want {
			t.Fatalf("got %v, %v, want %v panics", got, err, want)
		}
	}
	other := raw(t, p.addr, rawCaps)
	wantPanics(0)
	broken.Store(true)
	if err := (Dialer{Timeout: time.Minute}).Probe(t.Context(), p.addr, testUser, testPassword); err == nil {
		t.Error("the session has survived its panic")
	}
	wantPanics(1)
	other.must("INSERT INTO t VALUES (1)")
}
