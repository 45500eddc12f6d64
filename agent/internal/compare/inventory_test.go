package compare

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// work is what a server has done. Its rows include those of the dictionary and of information_schema's temporary tables.
type work struct{ statements, rows int }

// metered adds up the work of the sessions on one server.
type metered struct {
	Logins
	g       *group
	address string

	mu sync.Mutex
	work
}

func (m *metered) DialVerify(ctx context.Context, address string) (*sql.Conn, func(), error) {
	conn, end, err := m.Logins.DialVerify(ctx, address)
	if err != nil || address != m.address {
		return conn, end, err
	}
	return conn, func() {
		defer end()
		m.mu.Lock()
		defer m.mu.Unlock()
		err := (&server{conn: conn}).each(ctx, "SHOW SESSION STATUS WHERE variable_name='Questions' OR variable_name LIKE 'Handler_read%'", func(_, row []string) {
			switch n, err := strconv.Atoi(row[1]); {
			case err != nil:
				m.g.Error(err)
			case row[0] == "Questions":
				m.statements += n
			default:
				m.rows += n
			}
		})
		if err != nil {
			m.g.Error(err)
		}
	}, nil
}

// workOf finishes a comparison, and returns what that has cost the primary.
func (g *group) workOf(r api.CompareRequest) work {
	m := &metered{Logins: g.engine.Logins, g: g, address: r.Primary}
	g.engine.Logins = m
	defer func() { g.engine.Logins = m.Logins }()
	g.finish(r)
	return m.work
}

// begun returns the order for the second of slices that each compare one object.
func (g *group) begun(r api.CompareRequest) api.CompareRequest {
	g.Helper()
	g.caughtUp()
	r.SliceMS = 1
	a, err := g.engine.Compare(g.Context(), r)
	g.must(err)
	if a.Cursor == "" {
		g.Fatalf("%+v", a)
	}
	r.Cursor = a.Cursor
	return r
}

// growth shows that an object costs the same however many others there are, once the first slice has listed them.
func growth(g *group) {
	const few, more = 4, 40
	create := func(first, n int) {
		for i := first; i < first+n; i++ {
			g.sql(strings.Split(strings.ReplaceAll("USE growth; CREATE TABLE t# (n INT) ENGINE=MyISAM; CREATE VIEW v# AS SELECT 1; CREATE PROCEDURE p#(n INT) DO 0; "+
				"CREATE TRIGGER tr# BEFORE INSERT ON t# FOR EACH ROW DO 0; CREATE EVENT e# ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0; CREATE DATABASE growth#", "#", fmt.Sprint(i)), "; ")...)
		}
	}
	g.sql("CREATE DATABASE growth")
	create(0, few)
	g.alone(0, "USE growth", "DROP TRIGGER tr1", "DROP VIEW v1", "DROP PROCEDURE p1", "DROP EVENT e1")
	measure := func() map[string]work {
		costs := map[string]work{}
		for _, prefix := range []string{"growth", "growth.t", "growth.v", "growth.p", "growth.tr", "growth.e"} {
			r := g.begun(g.request(prefix+"0", prefix+"1", prefix+"2", prefix+"3"))
			costs[prefix] = g.workOf(r)
		}
		r := g.request("growth.t0", "growth.t1", "growth.t2")
		r.Nontransactional = true
		r = g.begun(r)
		costs["nontransactional"] = g.workOf(r)
		return costs
	}
	before := measure()
	create(few, more)
	for name, after := range measure() {
		if after.rows-before[name].rows >= more || after.statements-before[name].statements >= more {
			g.Errorf("%s: %+v, and beside %d more objects of each kind %+v", name, before[name], more, after)
		}
	}
}

// meanwhile changes what lies ahead of the cursor between two slices.
func meanwhile(g *group) {
	for i, c := range []struct {
		before, logged, unlogged, want string // before and unlogged change one replica
		nontransactional               bool
	}{
		{before: "INSERT INTO t VALUES (1)", logged: "RENAME TABLE t TO u", want: "~.u"},
		{before: "INSERT INTO t VALUES (1)", logged: "ALTER TABLE t RENAME u", want: "~.u"},
		{before: "INSERT INTO t VALUES (1)", logged: "ALTER TABLE t ENGINE=MyISAM", want: "~.t", nontransactional: true},
		{before: "CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW DO 0", logged: "ALTER TABLE t RENAME u", want: "~.tr"},
		{before: "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0", unlogged: "ALTER EVENT e RENAME TO f", want: "~.f"},
		{before: "INSERT INTO t VALUES (1)", logged: "DROP TABLE t"},
		{unlogged: "DROP TABLE t", want: "~.t"},
		{unlogged: "CREATE TABLE u (n INT)", want: "~.u"},
		{unlogged: "CREATE VIEW v AS SELECT 1", want: "~.v"},
		{unlogged: "CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW DO 0", want: "~.tr"},
		{unlogged: "CREATE PROCEDURE p() DO 0", want: "~.p"},
		{unlogged: "CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1", want: "~.f"},
		{unlogged: "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0", want: "~.e"},
		{unlogged: "CREATE DATABASE ~_new", want: "~_new"},
	} {
		name := fmt.Sprint("meanwhile", i)
		fill := strings.NewReplacer("~", name).Replace
		g.sql("CREATE DATABASE "+name, "USE "+name, "CREATE TABLE a (n INT) ENGINE=MyISAM", "CREATE TABLE t (n INT)")
		g.alone(1, "USE "+name, cmp.Or(c.before, "DO 0"))
		r := g.request(name)
		r.Nontransactional = c.nontransactional
		r = g.begun(r)
		g.sql("USE "+name, cmp.Or(c.logged, "DO 0"))
		g.alone(1, "USE "+name, cmp.Or(fill(c.unlogged), "DO 0"))
		r.SliceMS, r.Only = 0, []string{name, name + "_new"}
		a := g.finish(r)
		var found []string
		for _, d := range a.Differences {
			found = append(found, d.Table)
		}
		if !slices.Equal(found, strings.Fields(fill(c.want))) || len(a.Uncompared) > 0 {
			g.Errorf("%+v: %+v", c, a)
		}
	}

	// The primary counts a statement at its start, which may precede the listing. Only the replicas' counts show its end.
	replica := g.open(object{}).servers[2]
	was, err := replica.ddlCounts(g.Context())
	g.must(err)
	g.sql("CREATE TABLE meanwhile0.copied SELECT 1 n")
	g.caughtUp()
	now, err := replica.ddlCounts(g.Context())
	g.must(err)
	if listTablesAndViews.unchanged(was, now) {
		g.Errorf("a replica does not count the DDL that it applies: %v", now)
	}
}

func TestAnotherProcessOutdatesLists(t *testing.T) {
	was := ddlCounts{address: "db1", started: time.Unix(100, 0)}
	for _, c := range []struct {
		address   string
		started   int64
		unchanged bool
	}{{"db1", 101, true}, {"db1", 110, false}, {"db2", 100, false}} {
		if listDatabases.unchanged(was, ddlCounts{address: c.address, started: time.Unix(c.started, 0)}) != c.unchanged {
			t.Errorf("%+v", c)
		}
	}
}

func TestRelistingLengthensASlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			relisting, late time.Duration
			want            error
		}{{0, time.Second, errSliceOver}, {time.Second / 2, 9 * time.Second, nil}, {time.Second / 2, 11 * time.Second, errSliceOver}, {time.Hour, overtime / 2, errSliceOver}} {
			s := slice{names: &inventory{relisting: c.relisting}, pace: pace{defaultPercent, time.Now()}, ends: time.Now().Add(-c.late)}
			if err := s.rest(t.Context()); !errors.Is(err, c.want) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}
