package compare

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// drift is an object, and a change that one server gets. In the statements, ~ is the object's name.
type drift struct{ name, kind, create, change, keys string }

func (g *group) driftCases() []drift {
	value := func(name, column, was, is string) drift {
		return drift{name, api.DifferentRows, "CREATE TABLE ~ (id SERIAL, v " + column + "); INSERT INTO ~ (id, v) VALUES (1," + was + "),(2," + was + ")", "UPDATE ~ SET v=" + is + " WHERE id=2", "2-2"}
	}
	twins := func(engine string) drift {
		return drift{"twins_" + engine, api.DifferentRows, "CREATE TABLE ~ (v INT NOT NULL) ENGINE=" + engine + "; INSERT INTO ~ VALUES (1),(1),(2)",
			"DROP TABLE ~; CREATE TABLE ~ (v INT NOT NULL) ENGINE=" + engine + "; INSERT INTO ~ VALUES (3),(3),(2)", "-"}
	}
	altered := func(name, change string) drift {
		return drift{name, kindTable, "CREATE TABLE ~ (id INT PRIMARY KEY, n INT DEFAULT 1, v VARCHAR(9) CHARSET utf8mb4, KEY (n))", change, "-"}
	}
	redefined := func(name, kind, word, rest string) drift {
		create := "CREATE " + word + " ~ " + rest
		return drift{name, kind, create, "DROP " + word + " ~; " + strings.Replace(create, "1", "2", 1), "-"}
	}
	const pair = "CREATE TABLE ~ (id INT PRIMARY KEY, a VARCHAR(9), b VARCHAR(9)); INSERT INTO ~ VALUES (1,'a,','b'),(2,'c,',NULL)"
	cases := []drift{
		value("null", "TEXT", "NULL", "''"), value("letter", "TEXT", "NULL", "'N'"), value("zero", "INT", "NULL", "0"), value("case", "VARCHAR(9)", "'a'", "'A'"),
		value("space", "VARCHAR(9)", "'a'", "'a '"), value("nul", "VARBINARY(9)", "X'00'", "X'0000'"), value("float", "FLOAT", "1", "1.0000001"),
		value("double", "DOUBLE", "1.2345678901234567e-300", "1.234567890123457e-300"), value("decimal", "DECIMAL(65,30)", "1", "1.000000000000000000000000000001"),
		value("blob", "LONGBLOB", "REPEAT('x',1100000)", "CONCAT(REPEAT('x',1099999),'y')"), value("invisible", "INT INVISIBLE", "1", "2"),
		value("longjson", "JSON", `JSON_ARRAY(REPEAT('x',1100000),1)`, `JSON_ARRAY(REPEAT('x',1100000),'1')`),
		value("json", "JSON", "JSON_ARRAY(1)", "JSON_ARRAY('1')"), value("geometry", "GEOMETRY", "POINT(1,1)", "POINT(1,1.0000000000000002)"),
		value("time", "TIMESTAMP(6) NULL", "NOW(6)", "v + INTERVAL 1 MICROSECOND"), value("bit", "BIT(64)", "18446744073709551615", "18446744073709551614"),
		value("Zoë `s` 'q\\", "ENUM('a','b')", "'a'", "'b'"),
		{"border", api.DifferentRows, pair, "UPDATE ~ SET a='a', b=',b' WHERE id=1", "1-1"},
		{"moved", api.DifferentRows, pair, "UPDATE ~ SET b=a, a=NULL WHERE id=2", "2-2"},
		{"swapped", api.DifferentRows, pair, "UPDATE ~ SET a=IF(id=1,'c,','a,')", "1-2"},
		{"outside", api.DifferentRows, pair, "INSERT INTO ~ (id) VALUES (-5),(99)", "-5-99"},
		{"longkey", api.DifferentRows, "CREATE TABLE ~ (k VARCHAR(500) PRIMARY KEY)", "INSERT INTO ~ VALUES (REPEAT('k',500))", ""},
		{"keycase", api.DifferentRows, "CREATE TABLE ~ (k VARCHAR(9) PRIMARY KEY); INSERT INTO ~ VALUES ('a')", "UPDATE ~ SET k='A'", ""},
		{"prefix", api.DifferentRows, "CREATE TABLE ~ (k TEXT, PRIMARY KEY (k(3)))", "INSERT INTO ~ VALUES ('a')", "-"},
		twins("InnoDB"), twins("MyISAM"), twins("ARCHIVE"), twins("CSV"),
		altered("dropped", "DROP TABLE ~"), altered("column", "ALTER TABLE ~ ADD more INT"), altered("index", "ALTER TABLE ~ ADD KEY (v)"),
		altered("default", "ALTER TABLE ~ ALTER n SET DEFAULT 2"), altered("engine", "ALTER TABLE ~ ENGINE=MyISAM"), altered("check", "ALTER TABLE ~ ADD CHECK (n>0)"),
		altered("collation", "ALTER TABLE ~ MODIFY v VARCHAR(9) COLLATE utf8mb4_bin"), altered("foreign", "ALTER TABLE ~ ADD FOREIGN KEY (n) REFERENCES ~ (id)"),
		altered("parts", "ALTER TABLE ~ PARTITION BY HASH (id) PARTITIONS 2"), {"extra", kindTable, "DO 0", "CREATE TABLE ~ (n INT)", "-"},
		redefined("view", kindView, "VIEW", "AS SELECT id+1 AS n FROM same"), redefined("trigger", kindTrigger, "TRIGGER", "BEFORE INSERT ON same FOR EACH ROW SET NEW.n=1"),
		redefined("function", kindRoutine, "FUNCTION", "(n INT) RETURNS INT DETERMINISTIC RETURN 1"), redefined("procedure", kindRoutine, "PROCEDURE", "(v CHAR(1)) DO 0"),
		redefined("event", kindEvent, "EVENT", "ON SCHEDULE EVERY 1 DAY DO DO 0"),
	}
	if g.params.Flavor == mysql.MySQL {
		return append(cases, drift{"generatedkey", api.DifferentRows, "SET sql_generate_invisible_primary_key=1; CREATE TABLE ~ (n INT); INSERT INTO ~ VALUES (1)", "UPDATE ~ SET n=2", "1-1"})
	}
	const history = ") WITH SYSTEM VERSIONING; INSERT INTO ~ (id, n) VALUES (1,1); UPDATE ~ SET n=2"
	period := func(kind string) string {
		return "CREATE TABLE ~ (id INT PRIMARY KEY, n INT, s " + kind + " AS ROW START, e " + kind + " AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)" + history
	}
	return append(cases, twins("Aria"), value("inet", "INET6", "'::1'", "'::2'"), value("compressed", "TEXT COMPRESSED", "REPEAT('a',999)", "REPEAT('a',998)"),
		drift{"history", api.DifferentRows, "CREATE TABLE ~ (id INT PRIMARY KEY, n INT" + history, "DELETE HISTORY FROM ~", "1-1"},
		drift{"period", api.DifferentRows, period("TIMESTAMP(6)"), "DELETE HISTORY FROM ~", "1-1"},
		drift{"transactions", api.DifferentRows, period("BIGINT UNSIGNED"), "UPDATE ~ SET n=3", "1-1"},
		drift{"sequence", api.DifferentRows, "CREATE SEQUENCE ~; DO NEXTVAL(~)", "ALTER SEQUENCE ~ INCREMENT 2", "-"})
}

func (d drift) statements(script string) []string {
	return strings.Split("USE drifts; "+strings.ReplaceAll(script, "~", sqlquote.Name(d.name)), "; ")
}

// populate creates the objects of the drifts, and differences that do not count.
func (g *group) populate() {
	g.sql("CREATE DATABASE drifts", "CREATE TABLE drifts.same (id SERIAL, n INT, t TIMESTAMP NULL DEFAULT '2020-01-01 10:00', v VARCHAR(9), twice INT AS (2*n), KEY a (n), KEY b (t))",
		"INSERT INTO drifts.same (n) VALUES (1)", "CREATE TABLE drifts.hole (n INT) ENGINE=BLACKHOLE")
	g.alone(1, "ALTER TABLE drifts.same AUTO_INCREMENT=99, ROW_FORMAT=COMPACT, DROP KEY a", "ALTER TABLE drifts.same ADD KEY a (n)")
	for _, d := range g.driftCases() {
		g.sql(d.statements(d.create)...)
	}
}

func drifts(g *group) {
	g.populate()
	g.passes(g.finish(g.request("drifts")))
	cases := g.driftCases()
	for i, d := range cases {
		g.alone(i%3, d.statements(d.change)...)
	}
	g.alone(2, "CREATE DATABASE stray")
	positions := func(packet int) (list []string) {
		for _, s := range g.servers {
			g.must(s.Exec(g.Context(), fmt.Sprint("SET GLOBAL max_allowed_packet=", packet)))
			position, err := s.Position(g.Context())
			g.must(err)
			list = append(list, position)
		}
		return list
	}
	before := positions(1 << 20)
	a := g.finish(g.request())
	if after := positions(16 << 20); !slices.Equal(before, after) {
		g.Errorf("the comparison has written: %v, then %v", before, after)
	}
	if g.params.Flavor == mysql.MySQL { // with the larger packets
		a.Differences = append(a.Differences, g.finish(g.request("drifts.longjson")).Differences...)
	}
	for i, c := range cases {
		n := len(a.Differences)
		a.Differences = slices.DeleteFunc(a.Differences, func(d api.DataDifference) bool {
			return d.Table == "drifts."+c.name && d.Kind == c.kind && fmt.Sprint(d.Sides) == g.against(i%3) && (c.keys == "" || d.From+"-"+d.To == c.keys) && len(d.From) <= api.MaxCompareKey
		})
		if len(a.Differences) == n {
			g.Errorf("not found: %s", c.name)
		}
	}
	g.finds(a, 2, "stray", "", "")
	var partly []string
	for _, u := range a.Uncompared {
		partly = append(partly, u.Table)
	}
	if fmt.Sprint(partly) != "[drifts.collation drifts.column drifts.engine"+g.pick("]", " drifts.longjson]") {
		g.Errorf("not compared: %+v", a.Uncompared)
	}
}

var newer = flag.String("newer", "", "directory of a newer server for the last replica in the tests of mixed versions, such as bin/servers/mariadb-11.8")

func TestMixedVersions(t *testing.T) {
	simnet.RealTime(t, "MariaDB servers")
	mixedVersions(t, testkit.MariaDB(), func() testkit.Programs {
		p := testkit.MariaDB()
		p.Install[0], p.Server[0] = filepath.Join(*newer, "bin/mariadb-install-db"), filepath.Join(*newer, "sbin/mariadbd")
		return p
	})
}

func TestMySQLMixedVersions(t *testing.T) {
	simnet.RealTime(t, "MySQL servers")
	mixedVersions(t, testkit.MySQL(), func() testkit.Programs {
		t.Setenv("ZERO_MYSQL_DIR", *newer)
		return testkit.MySQL()
	})
}

func mixedVersions(t *testing.T, old testkit.Programs, other func() testkit.Programs) {
	if *newer == "" {
		t.Skip("needs -newer")
	}
	g := newGroup(t, [3]testkit.Programs{old, old, other()})
	g.populate()
	if w := g.open(object{}); w.servers[0].version == w.servers[2].version {
		t.Fatalf("all servers are %s", w.servers[0].version)
	}
	g.passes(g.finish(g.request()))
	g.alone(2, "ALTER TABLE drifts.`default` ALTER n SET DEFAULT 2", "ALTER TABLE drifts.`column` ADD more INT", "DELETE FROM drifts.same")
	g.names(g.finish(g.request("drifts.default")), "drifts.default", "different versions")
	g.finds(g.finish(g.request("drifts.column")), 2, "drifts.column", "", "")
	g.finds(g.finish(g.request("drifts.same")), 2, "drifts.same", "1", "1")
}

// keys checks that chunks of two rows cover each row once, and that each point finds its rows.
func keys(g *group) {
	g.sql("CREATE DATABASE points")
	columns := [][2]string{
		{"BIGINT UNSIGNED", "0;18446744073709551614;18446744073709551615"}, {"INT(5) ZEROFILL", "1;8;10"}, {"DECIMAL(40,20)", "-1.5;1.00000000000000000001;1"},
		{"ENUM('z','1','a')", "'a';'z';'1'"}, {"SET('z','a')", "'a';'z';'z,a'"}, {"BIT(64)", "0;39;18446744073709551615"}, {"YEAR", "0;1999;2000"},
		{"FLOAT", "0.1;1e30;-1.1e-20"}, {"FLOAT(7,2)", "0.1;0.2;3.33"}, {"DOUBLE", "0.1;-1.2345678901234567e-300;3"},
		{"VARCHAR(9) COLLATE latin1_german2_ci", "'ä';'B';''"}, {"VARCHAR(9) COLLATE utf8mb4_unicode_ci", `'😀';'a''\\';'Z'`}, {"CHAR(3) CHARSET utf16", "'a';'B';'é'"},
		{"BINARY(3)", "X'00';X'FF27';'a'"}, {"TIMESTAMP(3)", "'2020-01-01';'2020-01-01 00:00:00.001';0"}, {"TIME", "'-100:00';'9:00';'100:00'"}, {"DATE", "0;'2020-00-00';'2020-02-02'"},
	}
	if g.params.Flavor != mysql.MySQL {
		columns = append(columns, [2]string{"INET6", "'::1';'f::';'10::'"})
	}
	if !*long {
		columns = slices.Concat(columns[3:4], columns[7:8], columns[10:11])
	}
	w := g.open(object{})
	for i, c := range columns {
		for j, rest := range []string{", PRIMARY KEY (k, n))", " NULL, KEY (n, k DESC))"} {
			o, values := object{"points", fmt.Sprint("t", i, "_", j), kindTable}, strings.Split(c[1]+strings.Repeat(";NULL;NULL", j), ";")
			g.sql("SET sql_mode=''", "CREATE TABLE "+o.String()+" (n INT, k "+c[0]+rest,
				strings.NewReplacer("~", o.String(), "#1", strings.Join(values, "),(1,"), "#2", strings.Join(values, "),(2,"), "#3", strings.Join(values, "),(3,")).Replace("INSERT INTO ~ VALUES (1,#1),(2,#2),(3,#3)"))
			s := w.servers[0]
			t, err := s.describe(g.Context(), o)
			g.must(err)
			var seen []point
			for after, n := point(""), 0; n == 0 || after != "" && n < 20; n++ {
				upTo, err := t.border(g.Context(), s, after, 2)
				g.must(err)
				l, err := t.list(g.Context(), s, t.key.between(after, upTo))
				g.must(err)
				for _, p := range l.order {
					if got, err := t.sum(g.Context(), s, t.key.at(p)); err != nil || got != l.sums[p] || len(l.order) > 2 {
						g.Errorf("%s%s at %s: %v, %v; the chunk is %v", c[0], rest, t.key.show(p), got, err, l)
					}
				}
				seen, after = append(seen, l.order...), upTo
			}
			if all, err := t.list(g.Context(), s, "TRUE"); err != nil || !slices.Equal(seen, all.order) || len(seen) != 3*(3+j) {
				g.Errorf("%s%s: the chunks have %v, and the table %v: %v", c[0], rest, seen, all.order, err)
			}
		}
	}
}
