package compare

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// losses shows what a difference says about the rows that each side has.
func losses(g *group) {
	g.simple("losses", 3)
	g.sql("USE losses", "CREATE TABLE cache (n INT) ENGINE=MEMORY",
		"CREATE TABLE sums (id INT PRIMARY KEY, this_crc CHAR(40), this_cnt INT, master_crc CHAR(40))", "INSERT INTO sums VALUES (1, 'a', 1, 'a')")
	for _, name := range []string{"dropped", "fewer", "more", "changed", "indexed", "narrow", "wide"} {
		g.sql("USE losses", "CREATE TABLE "+name+" LIKE t", "INSERT INTO "+name+" SELECT * FROM t")
	}
	g.alone(1, "USE losses", "DROP TABLE dropped, cache", "DELETE FROM fewer WHERE id=2", "INSERT INTO more VALUES (9, 0)", "UPDATE changed SET n=1",
		"CREATE INDEX n ON indexed (n)", "ALTER TABLE narrow DROP n", "ALTER TABLE wide ADD m INT", "UPDATE sums SET this_crc='b'")
	primary, odd := g.servers[0].Addr(), g.servers[1].Addr()
	got := map[string]string{}
	for _, d := range g.finish(g.request("losses")).Differences {
		switch {
		case d.Harmless:
			got[d.Table] = "harmless"
		case slices.Contains(d.Absent, primary):
			got[d.Table] = "surplus"
		case slices.Equal(d.Absent, []string{odd}):
			got[d.Table] = "absent"
		default:
			got[d.Table] = "other"
		}
	}
	want := map[string]string{
		"losses.dropped": "absent", "losses.fewer": "absent", "losses.more": "surplus", "losses.changed": "other", "losses.narrow": "other",
		"losses.indexed": "harmless", "losses.wide": "harmless", "losses.cache": "harmless", "losses.sums": "harmless",
	}
	if !maps.Equal(got, want) {
		g.Errorf("got %v, want %v", got, want)
	}
}

func unlogged(g *group) {
	look := func(l api.UnloggedLook) api.CompareAnswer {
		r := g.request("unlogged")
		l.LagMS = lagLimit.Milliseconds()
		r.Unlogged, r.SliceMS = &l, api.MaxCompareSliceMS
		return g.finish(r)
	}
	lead := func() api.WriteCount {
		writes := look(api.UnloggedLook{CountOnly: true}).Writes
		primary, replica := writes[g.servers[0].Addr()], writes[g.servers[1].Addr()]
		return api.WriteCount{DDL: primary.DDL - replica.DDL, Rows: primary.Rows - replica.Rows}
	}
	recently := api.UnloggedLook{WithinMS: time.Hour.Milliseconds()}
	before := lead()
	g.simple("unlogged", 10)
	g.sql("USE unlogged", "CREATE TABLE filled LIKE t", "CREATE TABLE renamed LIKE t", "ALTER TABLE t ADD m INT", "CREATE TABLE cache (n INT) ENGINE=MEMORY")
	if now := lead(); now.DDL != before.DDL {
		g.Errorf("logged DDL has changed the primary's lead from %+v to %+v", before, now)
	}
	g.alone(0, "USE unlogged", "CREATE TEMPORARY TABLE scratch SELECT * FROM t", "DROP TABLE scratch", "INSERT INTO cache VALUES (1)", "ALTER TABLE mysql.help_topic FORCE")
	if a := look(recently); a.Tables > 0 || len(a.Differences)+len(a.Uncompared) > 0 {
		g.Errorf("logged writes, a temporary table or a system table are compared: %+v", a)
	}

	before = lead()
	g.alone(0, "USE unlogged", "CREATE TABLE loaded SELECT * FROM t", "INSERT INTO filled SELECT id, n FROM t", "RENAME TABLE renamed TO other")
	if now := lead(); now.DDL-before.DDL != 2 || now.Rows-before.Rows < 20 {
		g.Errorf("unlogged writes have changed the primary's lead from %+v to %+v", before, now)
	}
	var found []string
	a := look(recently)
	for _, d := range a.Differences {
		found = append(found, fmt.Sprint(d.Table, " ", len(d.Absent)))
	}
	if want := []string{"unlogged.filled 2", "unlogged.loaded 2", "unlogged.other 2", "unlogged.renamed 1"}; !slices.Equal(found, want) {
		g.Errorf("want %v: %+v", want, a)
	}
}

func TestWhichTablesALookSuspects(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	const replicaStarted, since = 50, 40
	for name, c := range map[string]struct {
		primary, replica tableTimes
		suspect          bool
	}{
		"a logged write":               {tableTimes{at(10), at(100), true}, tableTimes{at(10), at(100), true}, false},
		"lag":                          {tableTimes{at(90), at(100), true}, tableTimes{at(150), at(160), true}, false},
		"rounding":                     {tableTimes{at(101), at(101), true}, tableTimes{at(100), at(100), true}, false},
		"before the last look":         {tableTimes{at(30), at(35), true}, tableTimes{at(10), time.Time{}, false}, false},
		"before the replica's start":   {tableTimes{at(10), at(45), true}, tableTimes{at(10), time.Time{}, true}, false},
		"a load":                       {tableTimes{at(10), at(100), true}, tableTimes{at(10), at(60), true}, true},
		"a load into an empty table":   {tableTimes{at(100), at(100), true}, tableTimes{at(100), time.Time{}, false}, true},
		"overwritten, and then in use": {tableTimes{at(90), at(100), true}, tableTimes{at(10), at(100), true}, true},
	} {
		if got := c.primary.aheadOf(c.replica, at(replicaStarted), at(since)); got != c.suspect {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
