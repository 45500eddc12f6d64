package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// plainColumns are those of every table that the writers treat alike.
const plainColumns = "(id INT NOT NULL AUTO_INCREMENT PRIMARY KEY, n INT NOT NULL, body VARCHAR(200) NOT NULL"

// animals are the tables with plainColumns, each with the rest of its definition.
func (h zooSettings) animals() map[string]string {
	animals := map[string]string{
		"plain":     ", at TIMESTAMP(6) DEFAULT NOW(6), KEY (n))",
		"aria":      ", KEY (n)) ENGINE=Aria",
		"ariafixed": ") ENGINE=Aria TRANSACTIONAL=0",
		"myisam":    ", FULLTEXT (body)) ENGINE=MyISAM",
		"part":      ") ENGINE=MyISAM",
		"redundant": ") ROW_FORMAT=REDUNDANT PAGE_COMPRESSED=0",
		"pages":     ") PAGE_COMPRESSED=1",
		"squeezed":  ", large TEXT COMPRESSED DEFAULT REPEAT('zoo ', 500))",
		"hashed":    ") PARTITION BY HASH (id) PARTITIONS 3",
		"ranged":    ") PARTITION BY RANGE (id) (PARTITION low VALUES LESS THAN (20), PARTITION high VALUES LESS THAN MAXVALUE)",
		"words":     ", FULLTEXT (body))",
		"places":    ", at POINT NOT NULL DEFAULT POINT(n % 10, n % 7), SPATIAL KEY (at))",
		"versioned": ") WITH SYSTEM VERSIONING",
		"derived":   ", twice INT AS (2 * n) VIRTUAL, third DOUBLE AS (n / 3) STORED, doc JSON DEFAULT JSON_OBJECT('n', n), KEY (twice))",
		"Zoë `s`":   ", ticket BIGINT DEFAULT NEXT VALUE FOR zoo.tickets)",
	}
	if h.pageSize <= 16 {
		animals["zipped"] = ") ROW_FORMAT=COMPRESSED PAGE_COMPRESSED=0"
	}
	if h.encrypted {
		animals["secret"] = ") ENCRYPTED=YES"
	}
	return animals
}

// farAnimals have their files in the directory {}, which each server has for itself.
var farAnimals = map[string]string{
	"far":       ") DATA DIRECTORY='{}'",
	"fär words": ", FULLTEXT (body)) DATA DIRECTORY='{}'",
	"farparts":  ") PARTITION BY HASH (id) (PARTITION away DATA DIRECTORY='{}', PARTITION home)",
	"farisam":   ") ENGINE=MyISAM DATA DIRECTORY='{}' INDEX DIRECTORY='{}'",
}

// otherAnimals need writes of their own, or none.
var otherAnimals = []string{
	"CREATE TABLE zoo.csv (n INT NOT NULL, body VARCHAR(200) NOT NULL) ENGINE=CSV",
	"CREATE TABLE zoo.archive (n INT NOT NULL, body VARCHAR(200) NOT NULL) ENGINE=ARCHIVE",
	"CREATE TABLE zoo.hole (n INT NOT NULL, body VARCHAR(200) NOT NULL) ENGINE=BLACKHOLE",
	"CREATE TABLE zoo.merged " + plainColumns + ") ENGINE=MRG_MyISAM UNION=(zoo.part)",
	"CREATE TABLE zoo.cache (id INT PRIMARY KEY, n INT) ENGINE=MEMORY SELECT seq AS id, 0 AS n FROM zoo.seq_1_to_10",
	"CREATE TABLE zoo.turncoat (id INT PRIMARY KEY, n INT) ENGINE=MEMORY SELECT 1 AS id, 0 AS n",
	"CREATE TABLE zoo.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES zoo.far (id) ON DELETE CASCADE) SELECT id FROM zoo.far",
	"CREATE TRIGGER zoo.counts AFTER INSERT ON zoo.plain FOR EACH ROW UPDATE zoo.hashed SET n = n + 1 WHERE id = 1",
	"CREATE VIEW zoo.sums AS SELECT n % 5 AS class, SUM(third) AS sum FROM zoo.derived GROUP BY 1",
	"CREATE FUNCTION zoo.half(n INT) RETURNS INT DETERMINISTIC RETURN n DIV 2",
}

// afterBackup goes wrong in a replay that lacks the settings of the source, or mistreats MEMORY tables or a DATA DIRECTORY.
var afterBackup = []string{
	"CREATE TABLE zoo.paid (id INT PRIMARY KEY, at DATETIME)",
	"INSERT INTO zoo.paid VALUES (1, '2026-01-15 12:00'), (2, '2026-07-15 12:00'), (3, '2026-03-29 01:59:59'), (4, '2026-03-29 03:00')",
	"ALTER TABLE zoo.paid MODIFY at TIMESTAMP NULL, ADD third DOUBLE AS (id / 3) STORED",
	"CREATE TABLE zoo.late ENGINE=InnoDB SELECT id, body FROM zoo.words", "ALTER TABLE zoo.late ADD FULLTEXT (body)",
	"OPTIMIZE TABLE zoo.far, zoo.`fär words`, zoo.farparts, zoo.myisam",
	"CREATE TABLE zoo.letters (v VARCHAR(9)) CHARSET utf8", "INSERT INTO zoo.letters VALUES ('é')", // old_mode says what utf8 is
	"CREATE USER keeper IDENTIFIED VIA ed25519 USING PASSWORD('keys')",
	"UPDATE zoo.turncoat SET n = 1", "DROP TABLE zoo.turncoat",
	"CREATE TABLE zoo.turncoat (id INT PRIMARY KEY) ENGINE=InnoDB", "INSERT INTO zoo.turncoat VALUES (7)",
}

var questions = []string{
	"SELECT id FROM zoo.words WHERE MATCH (body) AGAINST ('ox' IN BOOLEAN MODE)",
	"SELECT id FROM zoo.words WHERE MATCH (body) AGAINST ('about zebra' IN BOOLEAN MODE)",
	"SELECT id FROM zoo.`fär words` WHERE MATCH (body) AGAINST ('ox about' IN BOOLEAN MODE)",
	"SELECT id FROM zoo.late WHERE MATCH (body) AGAINST ('ox about' IN BOOLEAN MODE)",
	"SELECT id FROM zoo.myisam WHERE MATCH (body) AGAINST ('ox emu')",
	"SELECT id FROM zoo.places FORCE INDEX (at) WHERE MBRContains(ST_GeomFromText('POLYGON((0 0, 5 0, 5 5, 0 5, 0 0))'), at)",
	"SELECT id, twice FROM zoo.derived FORCE INDEX (twice) WHERE twice > 100",
	"SELECT id, n, row_start, row_end FROM zoo.versioned FOR SYSTEM_TIME ALL",
	"SELECT id, UNIX_TIMESTAMP(at) AS at, zoo.half(id) AS half FROM zoo.paid",
	"SELECT user, host, plugin FROM mysql.user WHERE user <> 'zero_repair'", // only a replica has that role
	"SELECT trigger_name, action_statement FROM information_schema.triggers WHERE trigger_schema = 'zoo'",
	"SELECT table_name, row_format FROM information_schema.tables WHERE table_schema = 'zoo' AND engine = 'InnoDB'",
}

func inZoo(table string) string { return "zoo.`" + strings.ReplaceAll(table, "`", "``") + "`" }

func phrase(r *rand.Rand) string {
	words := []string{"ox", "emu", "about", "zebra", "giraffe", "café"}
	return words[r.IntN(len(words))] + " " + words[r.IntN(len(words))] + fmt.Sprint(" no", r.IntN(100))
}

// zoo is a scene whose servers hold every kind of table.
type zoo struct {
	*scene
	zooSettings
	seed   uint64
	tables []string     // with plainColumns
	still  sync.RWMutex // stops the writers
	cloned atomic.Bool  // a clone has no older rows of MEMORY tables, so the writers change none
	copied atomic.Bool  // a copy can lack the rows that an ARCHIVE table gets meanwhile, so the writers add none
	writes atomic.Int64

	// mayRebuild permits one rebuild during the short run's backup. The rebuild removes three file names. Each can spoil
	// one attempt of the agent, which has five.
	mayRebuild atomic.Bool
}

func (z *zoo) populate() {
	statements := []string{"CREATE DATABASE zoo", "CREATE SEQUENCE zoo.tickets CACHE 10 PAGE_COMPRESSED=0"}
	for name, rest := range z.animals() {
		statements, z.tables = append(statements, "CREATE TABLE "+inZoo(name)+plainColumns+rest), append(z.tables, inZoo(name))
	}
	z.sql(0, statements...)
	for name, rest := range farAnimals {
		z.tables = append(z.tables, inZoo(name))
		for i := range z.dbs {
			z.caughtUp(i)
			z.sql(i, "SET sql_log_bin = 0", "CREATE TABLE "+inZoo(name)+plainColumns+strings.ReplaceAll(rest, "{}", z.path(z.dbs[i].Name(), "far")))
		}
	}
	slices.Sort(z.tables)
	statements = nil
	for _, table := range z.tables {
		statements = append(statements, "INSERT INTO "+table+" (n, body) SELECT seq, ELT(1 + seq % 3, 'ox emu', 'about zebra', 'café') FROM zoo.seq_1_to_30")
	}
	z.sql(0, append(statements, otherAnimals...)...)
}

func (z *zoo) caughtUp(db int) {
	z.Helper()
	want := z.value(0, "SELECT @@gtid_binlog_pos")
	z.await(func() error {
		have, err := z.dbs[db].Value(z.Context(), "SELECT @@gtid_current_pos")
		status, _ := z.dbs[db].Row(z.Context(), "SHOW SLAVE STATUS")
		return expect(have == want, "db%d is at %q and not at %q: %v %s", db+1, have, want, err, status["Last_SQL_Error"])
	})
}

// action draws the statements of one session.
func (z *zoo) action(r *rand.Rand) []string {
	table, id, values := z.tables[r.IntN(len(z.tables))], 2+r.IntN(40), fmt.Sprintf(" (n, body) VALUES (%d, '%s')", r.IntN(1000), phrase(r))
	switch kind := r.IntN(100); {
	case kind < 35:
		return []string{"INSERT INTO " + table + values}
	case kind < 55:
		return []string{fmt.Sprintf("UPDATE %s SET n = n + 1, body = '%s' WHERE id = %d", table, phrase(r), id)}
	case kind < 62:
		return []string{fmt.Sprintf("DELETE FROM %s WHERE id = %d", table, id)}
	case kind < 72:
		return []string{"BEGIN", "UPDATE zoo.derived SET n = n + 1", "INSERT INTO zoo.far" + values, []string{"COMMIT", "ROLLBACK"}[r.IntN(2)]}
	case kind < 87 && z.copied.Load():
		return []string{"INSERT INTO zoo." + []string{"csv", "hole"}[r.IntN(2)] + values}
	case kind < 87:
		return []string{"INSERT INTO zoo." + []string{"csv", "archive", "hole"}[r.IntN(3)] + values}
	case kind < 96 && z.cloned.Load():
		return []string{fmt.Sprintf("INSERT IGNORE INTO zoo.cache VALUES (%d, 0)", 100+r.IntN(1000))}
	case kind < 96:
		return []string{fmt.Sprint("UPDATE zoo.cache SET n = n + 1 WHERE id = ", 1+r.IntN(10))}
	case z.copied.Load() && !*long: // only the long run risks all attempts of a copy
		if z.mayRebuild.Swap(false) {
			return []string{"OPTIMIZE TABLE zoo.plain"}
		}
		return []string{"INSERT INTO " + table + values}
	case kind < 98:
		return []string{"OPTIMIZE TABLE zoo." + []string{"far", "farparts", "plain", "aria"}[r.IntN(4)]}
	}
	return []string{fmt.Sprintf("ALTER TABLE zoo.squeezed ADD IF NOT EXISTS extra%d INT DEFAULT %d", r.IntN(5), id)}
}

// write runs three sessions until stop is called.
func (z *zoo) write() (stop func()) {
	ctx, cancel := context.WithCancel(z.Context())
	var writers sync.WaitGroup
	for i := range uint64(3) {
		writers.Go(func() {
			r := rand.New(rand.NewPCG(z.seed, 1+i))
			for tick := time.Tick(40 * time.Millisecond); ctx.Err() == nil; <-tick {
				const deadlock = 1213
				z.still.RLock()
				limited, done := context.WithTimeout(context.WithoutCancel(ctx), patience)
				err := z.dbs[0].Exec(limited, z.action(r)...)
				done()
				z.still.RUnlock()
				if refusal, ok := errors.AsType[*mysql.MySQLError](err); err != nil && (!ok || refusal.Number != deadlock) {
					z.Errorf("a write failed: %v", err)
					return
				}
				z.writes.Add(1)
			}
		})
	}
	stop = func() { cancel(); writers.Wait() }
	z.Cleanup(stop)
	return stop
}

// incidental are the parts of a definition that differ between a primary and its replica too.
var incidental = regexp.MustCompile(` AUTO_INCREMENT=\d+| (DATA|INDEX) DIRECTORY ?= ?'[^']*'`)

// census returns a server's definitions, rows and answers. The rows of MEMORY tables do not count.
func (z *zoo) census(db *fleet.Maria) (lines []string) {
	z.Helper()
	tables, err := db.Rows(z.Context(), "SELECT table_name AS name, engine AS kind FROM information_schema.tables WHERE table_schema = 'zoo'")
	z.must(err)
	queries := append(slices.Clone(questions), "SHOW CREATE DATABASE zoo")
	for _, table := range tables {
		queries = append(queries, "SHOW CREATE TABLE "+inZoo(table["name"]))
		if table["kind"] != "MEMORY" {
			queries = append(queries, "SELECT * FROM "+inZoo(table["name"]))
		}
	}
	for _, query := range queries {
		rows, err := db.Rows(z.Context(), query)
		if err != nil {
			z.Error(err)
		}
		for _, row := range rows {
			lines = append(lines, query+": "+incidental.ReplaceAllString(fmt.Sprint(row), ""))
		}
	}
	slices.Sort(lines)
	return lines
}

// compare reports the first few differences from a census, and then rebuilds and checks the tables that had a directory of their own.
func (z *zoo) compare(db *fleet.Maria, want []string) {
	z.Helper()
	surplus := map[string]int{}
	for _, line := range z.census(db) {
		surplus[line]++
	}
	for _, line := range want {
		surplus[line]--
	}
	var differences []string
	for line, n := range surplus {
		if n != 0 {
			differences = append(differences, fmt.Sprintf("%+d %.600q", n, line))
		}
	}
	slices.SortFunc(differences, func(a, b string) int { return cmp.Compare(a[2:], b[2:]) })
	if len(differences) > 0 {
		z.Errorf("%s differs in %d of %d lines:\n%s", db.Name(), len(differences), len(want), strings.Join(differences[:min(12, len(differences))], "\n"))
	}
	for name := range farAnimals {
		z.must(db.Exec(z.Context(), "SET sql_log_bin = 0", "ALTER TABLE "+inZoo(name)+" FORCE"))
	}
	messages, err := db.Rows(z.Context(), "CHECK TABLE zoo.csv, zoo.archive, "+strings.Join(z.tables, ", "))
	z.must(err)
	for _, message := range messages {
		if message["Msg_text"] != "OK" {
			z.Errorf("%s: %v", db.Name(), message)
		}
	}
}
