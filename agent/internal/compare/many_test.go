package compare

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func recentOnly(g *group) {
	g.simple("recent", 10)
	g.sql("USE recent", "CREATE TABLE old LIKE t", "CREATE TABLE dropped LIKE t", "CREATE TABLE cache (n INT) ENGINE=MEMORY")
	g.alone(1, "USE recent", "TRUNCATE t", "INSERT INTO old VALUES (1, 1)", "DROP TABLE dropped", "INSERT INTO cache VALUES (1)")
	r := g.request("recent")
	r.Recent, r.SliceMS = &api.RecentTables{Tables: []string{"recent.t", "recent.cache", "recent.gone", "gone.t"}}, 1
	a := g.finish(r)
	var found []string
	for _, d := range a.Differences {
		found = append(found, d.Table)
	}
	if !slices.Equal(found, []string{"recent.dropped", "recent.t"}) || len(a.Uncompared) > 0 {
		g.Errorf("got %+v", a)
	}
}

// alike shows what a further small table costs, and that tables which share a description keep their own rows.
func alike(g *group) {
	const more, statementsEach = 10, 3
	g.sql("CREATE DATABASE alike", "CREATE TABLE alike.t (id INT AUTO_INCREMENT PRIMARY KEY)")
	r := g.request("alike")
	r.SliceMS = api.MaxCompareSliceMS
	before := g.workOf(r)
	for i := range more {
		g.sql(strings.Split(fmt.Sprintf("CREATE TABLE alike.t%d LIKE alike.t; INSERT INTO alike.t%[1]d VALUES (1%[1]d)", i), "; ")...)
	}
	if added := g.workOf(r).statements - before.statements; added > more*statementsEach {
		g.Errorf("%d more tables cost %d more statements", more, added)
	}
	g.alone(2, "DELETE FROM alike.t7")
	g.finds(g.finish(r), 2, "alike.t7", "17", "17")
}

func TestRoundTripsAreNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work, roundTrip = 60 * time.Millisecond, 100 * time.Millisecond
		began := time.Now()
		c := slice{names: newInventory(), pace: pace{defaultPercent, began.Add(-work - 2*roundTrip)}, ends: began.Add(time.Minute),
			servers: []*server{{statements: 3}, {statements: 2, fastest: roundTrip}, {statements: 2, fastest: time.Millisecond}}}
		if err := c.rest(t.Context()); err != nil || time.Since(began) != 9*work {
			t.Errorf("paused %v for %v of work: %v", time.Since(began), work, err)
		}
	})
}

// BenchmarkManyTables compares tables of one row at the default pace, under writes. Only those in "alike" share a definition.
func BenchmarkManyTables(b *testing.B) {
	simnet.RealTime(b, "MariaDB servers")
	testkit.NeedMaria(b)
	shared := newGroup(b, thrice(testkit.MariaDB()))
	shared.simple("busy", 10)
	for _, kind := range []string{"alike", "distinct"} {
		shared.sql("CREATE DATABASE " + kind + "_tables")
		created := 0
		for _, tables := range []int{200, 2000} {
			for _, load := range []string{"writes", "ddl"} {
				b.Run(fmt.Sprint(kind, "-", tables, "-", load), func(b *testing.B) {
					g := *shared
					g.TB = b
					for ; created < tables; created++ {
						column := "id"
						if kind == "distinct" {
							column = fmt.Sprint("id", created)
						}
						g.sql(fmt.Sprintf("CREATE TABLE %s_tables.t%d (%s INT PRIMARY KEY) SELECT 1 %[3]s", kind, created, column))
					}
					g.caughtUp()
					g.write(func(*rand.Rand) string {
						if load == "ddl" {
							return "CREATE OR REPLACE TABLE " + kind + "_tables.scratch (n INT); DO SLEEP(0.1)"
						}
						return "UPDATE busy.t SET n=n+1; DO SLEEP(0.02)"
					})
					r := g.request(kind + "_tables")
					r.Percent, r.Replicas = 0, []string{g.distant(1), g.distant(2)}
					for b.Loop() {
						b.ReportMetric(float64(g.workOf(r).statements)/float64(tables), "statements/table")
					}
					b.ReportMetric(float64(b.Elapsed())/float64(time.Millisecond)/float64(b.N*tables), "ms/table")
				})
			}
		}
	}
}

// distant returns an address at which a server gets each statement a millisecond late.
func (g *group) distant(i int) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	g.must(err)
	var relays sync.WaitGroup
	g.Cleanup(func() { listener.Close(); relays.Wait() })
	relays.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", g.servers[i].Addr())
			if err != nil {
				g.Error(err, client.Close())
				return
			}
			relays.Go(func() { _, _ = io.Copy(late{server}, client); server.Close() }) // the comparison reports a broken session
			relays.Go(func() { _, _ = io.Copy(client, server); client.Close() })
		}
	})
	return listener.Addr().String()
}

type late struct{ to io.Writer }

func (l late) Write(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return l.to.Write(p)
}
