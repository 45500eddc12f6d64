package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// drawn compares under writes and DDL, in turns with a drawn drift and without. The writers keep to ids up to 20 and above 10,000.
func drawn(g *group) {
	const rows = 1500
	tables := [][2]string{{"plain", ", PRIMARY KEY (id))"}, {"pair", ", PRIMARY KEY (name, id), KEY (id))"}, {"indexed", ", KEY (id))"}, {"heap", ")"},
		{"isam", ", PRIMARY KEY (id)) ENGINE=MyISAM"}, {"other", ", PRIMARY KEY (id)) " + g.pick("ENGINE=Aria", "PARTITION BY HASH (id) PARTITIONS 3")}}
	g.sql("CREATE DATABASE drawn", "CREATE DATABASE churn", "CREATE TABLE churn.t (id SERIAL)")
	for _, t := range tables {
		g.sql("CREATE TABLE drawn."+t[0]+" (id INT NOT NULL, name VARCHAR(20) NOT NULL, n INT, v VARCHAR(9)"+t[1], "INSERT INTO drawn."+t[0]+" SELECT i, i%7, 0, 'v' FROM "+numbers(rows))
	}
	for _, s := range g.servers[1:] { // setting it again for each drift takes the global read lock, which can deadlock parallel workers
		g.must(s.Exec(g.Context(), s.Pick("DO 0", "SET GLOBAL super_read_only=0")))
	}
	writer := func(own [][2]string) func(*rand.Rand) string { // with tables of its own, so that only the comparison could cause a deadlock
		return func(r *rand.Rand) string {
			return strings.NewReplacer("~", "drawn."+own[r.IntN(len(own))][0], "#", fmt.Sprint(1+r.IntN(20))).Replace([]string{
				"UPDATE ~ SET n=n+1 WHERE id=1", "UPDATE ~ SET n=1-n WHERE id=#", "INSERT INTO ~ VALUES (1000#,'q',0,''); DELETE FROM ~ WHERE id=1000#",
				"BEGIN; UPDATE ~ SET n=n+1 WHERE id=#; UPDATE ~ SET n=n+1 WHERE id=1; COMMIT"}[r.IntN(4)])
		}
	}
	done, stop := g.write(writer(tables[:3]), writer(tables[3:]), func(r *rand.Rand) string {
		return "USE churn; " + []string{
			"CREATE TABLE brief (n INT); INSERT INTO brief VALUES (1); DROP TABLE brief", "ALTER TABLE t ADD n INT DEFAULT 5; ALTER TABLE t DROP n", "TRUNCATE t; INSERT INTO t VALUES (),()",
			"CREATE TABLE u LIKE t; INSERT INTO u VALUES (); RENAME TABLE t TO old, u TO t; DROP TABLE old", fmt.Sprint("CREATE OR REPLACE VIEW v AS SELECT ", r.IntN(2)),
			"CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET @n=1; DROP TRIGGER tr", "CREATE PROCEDURE p() DO 0; DROP PROCEDURE p", "ALTER TABLE t ENGINE=MyISAM; ALTER TABLE t ENGINE=InnoDB",
		}[r.IntN(8)]
	})
	churned, rounds, r := 0, 2, testkit.Rand("drifts")
	compare := func() api.CompareAnswer {
		a := g.finish(g.request("churn", "drawn"))
		churned += len(a.Uncompared)
		a.Uncompared = slices.DeleteFunc(a.Uncompared, func(u api.Uncompared) bool { return strings.HasPrefix(u.Table, "churn") })
		return a
	}
	if *long {
		rounds = 50
	}
	for range rounds {
		g.passes(compare())
		name, id, odd := tables[r.IntN(len(tables))][0], 21+r.IntN(rows-20), r.IntN(3)
		change := []string{"UPDATE ~ SET v='V' WHERE id=#", "UPDATE ~ SET v='v ' WHERE id=#", "UPDATE ~ SET n=NULL WHERE id=#", "DELETE FROM ~ WHERE id=#", "INSERT INTO ~ VALUES (#,#%7,0,'v')"}
		kind, undo := r.IntN(len(change)), change[3]+"; "+change[4]
		if kind == 4 {
			id, undo = id+rows, change[3]
		}
		fill := strings.NewReplacer("~", "drawn."+name, "#", fmt.Sprint(id)).Replace
		key := map[string]string{"pair": fmt.Sprintf("'%d', ", id%7)}[name] + fmt.Sprint(id)
		if name == "heap" {
			key = ""
		}
		g.alone(odd, fill(change[kind]))
		g.finds(compare(), odd, "drawn."+name, key, key)
		g.alone(odd, strings.Split(fill(undo), "; ")...)
	}
	g.Logf("%d drifts and %[1]d runs without one, beside %d writes; objects under DDL were named %d times", rounds, done.Load(), churned)
	if g.params.Flavor != mysql.MySQL { // Debian's pt-table-checksum does not know MySQL 8.4
		g.alone(2, "UPDATE drawn.pair SET n=7 WHERE id=700")
		g.finds(compare(), 2, "drawn.pair", "'0', 700", "'0', 700")
		stop() // its locks can deadlock with the writers
		if found := g.percona("drawn"); found != "pair" {
			g.Errorf("pt-table-checksum finds %q", found)
		}
	}
}

// percona runs pt-table-checksum without its pauses, and returns the tables that differ on the last replica.
func (g *group) percona(database string) string {
	testkit.Need(g, "pt-table-checksum")
	out, err := exec.CommandContext(g.Context(), "pt-table-checksum", "--no-version-check", "--no-check-binlog-format", "--recursion-method=none", "--max-load", "", "--chunk-size-limit=1000",
		"--databases="+database, fmt.Sprintf("h=%s,P=%d,u=app,p=x", testkit.Loopback, g.servers[0].Port())).CombinedOutput()
	if err != nil {
		g.Fatalf("pt-table-checksum: %v: %s", err, out)
	}
	g.caughtUp()
	found, err := g.servers[2].Value(g.Context(), "SELECT IFNULL(GROUP_CONCAT(DISTINCT tbl),'') FROM percona.checksums WHERE this_crc<>master_crc OR this_cnt<>master_cnt")
	g.must(err)
	return found
}

// hotRows reads rows that never rest. Without the lock they are unequal, and with it they never are.
func hotRows(g *group) {
	g.sql("CREATE DATABASE hot")
	rounds, kinds := 5, []string{" PRIMARY KEY)", ")", " PRIMARY KEY) ENGINE=MyISAM", ") ENGINE=ARCHIVE"}
	if *long {
		rounds, kinds = 200, append(kinds, " NOT NULL) ENGINE=CSV", ") PARTITION BY HASH (id) PARTITIONS 2",
			g.pick(") ENGINE=Aria", " NOT NULL UNIQUE)"), g.pick(" PRIMARY KEY) WITH SYSTEM VERSIONING", ", KEY (id))"))
	}
	for i, rest := range kinds {
		o := object{"hot", fmt.Sprint("t", i), kindTable}
		g.sql("CREATE TABLE "+o.String()+" (n INT NOT NULL, id INT"+rest, "INSERT INTO "+o.String()+" VALUES (0,1)")
		w := g.open(o)
		done, stop := g.write(func(r *rand.Rand) string {
			if strings.Contains(rest, "ARCHIVE") || strings.Contains(rest, "CSV") { // MariaDB fails to replicate the other statements on CSV
				return "INSERT INTO " + o.String() + " VALUES (0,1)"
			}
			return strings.ReplaceAll([]string{"UPDATE ~ SET n=n+1", "DELETE FROM ~ WHERE id=1; INSERT INTO ~ VALUES (0,1)"}[r.IntN(2)], "~", o.String())
		})
		testkit.Eventually(g, "plain reads are unequal", func() bool {
			sums, err := onAll(w.servers, func(s *server) (sum, error) { return w.table.sum(g.Context(), s, "TRUE") })
			return err == nil && !allEqual(sums)
		})
		for range rounds {
			written := done.Load()
			testkit.Await(g, "a locked read of "+rest, func(context.Context) error {
				if done.Load() == written {
					return errors.New("no further write")
				}
				lists, err := w.listStill(g.Context(), "id=1")
				if errors.Is(err, errBusy) || len(obstacles(err)) > 0 { // a slow machine
					return err
				}
				g.must(err)
				if w.unequal(lists, nil) != nil {
					g.Fatalf("%s: %v", rest, lists)
				}
				return nil
			})
		}
		stop()
	}
}

// BenchmarkBesidePercona reports how many times as fast as pt-table-checksum an unthrottled comparison of three servers is, and the
// share of its rate that a load keeps beside a comparison at the default pace. Run it with -benchtime 1x.
func BenchmarkBesidePercona(b *testing.B) {
	const rows, batch, turns = 1_000_000, 100_000, 3
	g := newGroup(b, thrice(testkit.MariaDB()), "--innodb-buffer-pool-size=400M", "--innodb-log-file-size=128M")
	g.sql("CREATE DATABASE bench", "CREATE TABLE bench.t (id INT PRIMARY KEY, k INT NOT NULL, c CHAR(120) NOT NULL, pad CHAR(60) NOT NULL)")
	for n := 0; n < rows; n += batch {
		g.sql(fmt.Sprintf("INSERT INTO bench.t SELECT seq, seq, LEFT(SHA2(seq,512),120), SHA2(seq,224) FROM bench.seq_%d_to_%d", n+1, n+batch))
		g.caughtUp()
	}
	timed := func(f func()) float64 {
		began := time.Now()
		f()
		return time.Since(began).Seconds()
	}
	var ours, theirs, alone, beside float64
	for range turns {
		ours += timed(func() { g.passes(g.finish(g.request("bench"))) })
		theirs += timed(func() { g.percona("bench") })
	}
	update := func(r *rand.Rand) string { return fmt.Sprint("UPDATE bench.t SET k=k+1 WHERE id=", 1+r.IntN(rows)) }
	done, _ := g.write(slices.Repeat([]func(*rand.Rand) string{update}, 8)...)
	rate := func(f func()) float64 {
		before, seconds := done.Load(), timed(f)
		return float64(done.Load()-before) / seconds
	}
	r := g.request("bench")
	r.Percent = 0
	for range 2 * turns {
		alone += rate(func() { wait.Sleep(b.Context(), 3*time.Second) })
		beside += rate(func() {
			a, err := g.engine.Compare(b.Context(), r)
			g.must(err)
			g.passes(a)
			r.Cursor = a.Cursor
		})
	}
	b.ReportMetric(rows*turns/ours, "rows/s")
	b.ReportMetric(theirs/ours, "times-pt")
	b.ReportMetric(beside/alone, "load-kept")
}
