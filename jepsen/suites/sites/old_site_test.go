package sites

import (
	"cmp"
	"context"
	"database/sql"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

var oldSchema = flag.String("schema", "testdata/old_shop.sql", "the SQL that fills the database shop of TestOldSite's server")

func TestOldSite(t *testing.T)      { oldSite(t, "") }
func TestMySQLOldSite(t *testing.T) { oldSite(t, api.FlavorMySQL) }

// hosted is a tuned server with the tables and the heartbeat of a provider.
type hosted struct {
	*fleet.Maria
	t     *testing.T
	flags []string // of site follow
}

// oldSite moves such a server in after one survey and its remedies, and back again.
func oldSite(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := newScene(t, flavor, fleet.Core), t.Context()
	s.start(2, s.b)
	old := s.hostedServer()
	stopBeating := old.beat()
	old.mend(s.b)
	before := answers(t, open(t, old.Addr()))
	c := write(t, 20, open(t, old.Addr()), s.b.db)

	says(t, s.b.ctl(command("follow", old.flags...)...), `sql_mode=NO_ENGINE_SUBSTITUTION`, `time_zone=\+02:00`)
	s.b.awaitFollowing()
	succeeds(t, old.Exec(ctx, "SET GLOBAL div_precision_increment = 7"))
	s.b.awaitSetting("div_precision_increment", "7")
	succeeds(t, old.Exec(ctx, "SET GLOBAL event_scheduler = OFF, GLOBAL read_only = 1"))
	s.b.ctl(command("promote")...)
	c.awaitWrites(60)
	sameAnswers(t, "after moving in", before, answers(t, open(t, s.b.Proxies[0].MySQL())))
	succeeds(t, s.b.Healthy(ctx))

	old.follow(s.b)
	c.awaitWrites(60)
	_, opening, _ := strings.Cut(s.b.ctl(command("return")...), "send the applications to it:")
	s.b.onlyReads()
	if running, err := s.b.Servers[s.b.primary()].Value(ctx, "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' AND @@event_scheduler = 'ON'"); running != "0" {
		t.Errorf("the group still runs %s events (%v)", running, err)
	}
	succeeds(t, old.Exec(ctx, regexp.MustCompile(`(?m)^  .*;$`).FindAllString(opening, -1)...))
	c.awaitWrites(20)
	s.b.awaitFollowing()
	sameAnswers(t, "after the way back", before, answers(t, open(t, old.Addr())))
	c.awaitRows(s.b)

	succeeds(t, old.Exec(ctx, "SET GLOBAL event_scheduler = OFF, GLOBAL read_only = 1"))
	s.b.ctl(command("promote")...)
	succeeds(t, old.Exec(ctx, "BEGIN", "UPDATE mysql.rds_heartbeat2 SET value = 0", "INSERT INTO shop.post (title) VALUES ('forgotten')", "COMMIT"))
	s.b.await("sees an application's write among the provider's", func(s api.Site) bool { return s.Extra != "" })
	stopBeating()
}

func (s *scene) hostedServer() hosted {
	t, old := s.t, s.plainServer(s.a)
	succeeds(t, old.Exec(t.Context(), "SET GLOBAL read_only = 0",
		"SET GLOBAL sql_mode = 'NO_ENGINE_SUBSTITUTION', GLOBAL time_zone = '+02:00', GLOBAL max_sort_length = 2048, GLOBAL group_concat_max_len = 77777",
		"SET GLOBAL init_connect = 'SET @greeted = 1', GLOBAL event_scheduler = ON",
		"CREATE USER mover IDENTIFIED BY 'Mover-password-1'",
		"GRANT SELECT, PROCESS, SHOW VIEW, EVENT, TRIGGER, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO mover",
		"CREATE TABLE mysql.rds_heartbeat2 (id INT PRIMARY KEY, value BIGINT) ENGINE=InnoDB", "INSERT INTO mysql.rds_heartbeat2 VALUES (1, 0)",
		"CREATE TABLE mysql.rds_configuration (name VARCHAR(100) PRIMARY KEY, value VARCHAR(100)) ENGINE=InnoDB",
		"INSERT INTO mysql.rds_configuration VALUES ('binlog retention hours', NULL)",
		"CREATE DATABASE shop", "CREATE TABLE shop.post (id SERIAL PRIMARY KEY, title TEXT NOT NULL, body TEXT NOT NULL DEFAULT (''))",
		"CREATE TABLE shop.lax (id INT PRIMARY KEY, n INT NOT NULL)",
		"CREATE USER "+stage.AppUser+" IDENTIFIED BY '"+s.b.Password()+"'", "GRANT ALL ON shop.* TO "+stage.AppUser)) // the fleet's configuration names it
	createApplication(t, old)
	succeeds(t, old.Exec(t.Context(), "GRANT ALL ON shop.* TO "+appUser))
	schema, err := os.Open(*oldSchema)
	succeeds(t, err)
	defer schema.Close()
	client := exec.CommandContext(t.Context(), "mariadb", "--no-defaults", "--force", "--comments", "--socket", old.Socket(), "--user", "root")
	client.Stdin = schema
	said, err := client.CombinedOutput()
	t.Logf("%s", said)
	succeeds(t, err)
	password := filepath.Join(t.TempDir(), "password")
	succeeds(t, os.WriteFile(password, []byte("Mover-password-1\n"), 0o600))
	return hosted{old, t, []string{old.Addr(), "--user", "mover", "--password-file", password}}
}

// beat writes as a provider does, also under read_only, and more often.
func (h hosted) beat() (stop func()) {
	ctx, cancel := context.WithCancel(h.t.Context())
	var beating sync.WaitGroup
	beating.Go(func() {
		for n := 0; wait.Sleep(ctx, 200*time.Millisecond); n++ {
			format := []string{"ROW", "STATEMENT"}[n%2]
			if err := h.Exec(ctx, "SET binlog_format = "+format, "UPDATE mysql.rds_heartbeat2 SET value = value + 1", "SET binlog_format = DEFAULT"); err != nil && ctx.Err() == nil {
				h.t.Errorf("the provider's heartbeat: %v", err)
			}
		}
	})
	stop = func() { cancel(); beating.Wait() }
	h.t.Cleanup(stop)
	return stop
}

// mend does what one dry run asks for, and nothing else.
func (h hosted) mend(x *site) {
	t, ctx := h.t, h.t.Context()
	survey, code, err := x.try(append([]string{"site", "follow", stage.Group, "--dry-run"}, h.flags...)...)
	succeeds(t, err)
	survey = strings.Join(strings.Fields(survey), " ")
	says(t, survey, "binlog retention hours", "the definers of shop", "init_connect", "events .*shop")
	if g, err := x.HostGroup(ctx); code == 0 || err != nil || g.Site != nil {
		t.Fatalf("the dry run exits with %d, and leaves %+v (%v)", code, g.Site, err)
	}
	for pattern, remedy := range map[string]string{`no consistent rows of (.*?):`: "ALTER TABLE %s ENGINE=InnoDB ROW_FORMAT=DYNAMIC", `the views (.*?) name tables`: "DROP VIEW %s"} {
		found := regexp.MustCompile(pattern).FindStringSubmatch(survey)
		if found == nil {
			t.Fatalf("the survey lacks %q", pattern)
		}
		for name := range strings.SplitSeq(found[1], ", ") {
			succeeds(t, h.Exec(ctx, fmt.Sprintf(remedy, name)))
		}
	}
	succeeds(t, h.Exec(ctx, "UPDATE mysql.rds_configuration SET value = 72"))
	for _, server := range x.Servers {
		succeeds(t, os.WriteFile(filepath.Join(server.Dir(), "conf.d", "site.cnf"), []byte("[mysqld]\ninit_connect = \"SET @greeted = 1\"\n"), 0o644))
		succeeds(t, server.Exec(ctx, "SET GLOBAL init_connect = 'SET @greeted = 1'"))
	}
}

// follow makes the old server a replica of a site's proxy, as the manual's way back does.
func (h hosted) follow(x *site) {
	t, ctx := h.t, h.t.Context()
	password := filepath.Join(t.TempDir(), "password")
	succeeds(t, os.WriteFile(password, []byte("Back-password-1\n"), 0o600))
	x.ctl("user", "add", "way_back", "--read-binlog", "--password-ref", "${file:"+password+"}")
	refusal, _, err := x.try(command("return")...)
	succeeds(t, err)
	says(t, refusal, "make it a replica")
	start := cmp.Or(regexp.MustCompile(`SET GLOBAL gtid_strict_mode = 0; SET GLOBAL gtid_slave_pos = '.*'`).FindString(refusal), "DO 0")
	host, port, _ := strings.Cut(x.Proxies[0].MySQL(), ":")
	succeeds(t, h.Exec(ctx, start, fmt.Sprintf(h.Pick(
		"CHANGE MASTER TO MASTER_HOST = '%s', MASTER_PORT = %s, MASTER_USER = 'way_back', MASTER_PASSWORD = 'Back-password-1', MASTER_USE_GTID = slave_pos",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %s, SOURCE_USER = 'way_back', SOURCE_PASSWORD = 'Back-password-1', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1"),
		host, port), "START REPLICA"))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the end of the old server's log:\n%s", h.LogTail(8))
		}
	})
}

// answers returns what an application gets for some statements, and for each table and view of the database shop.
func answers(t *testing.T, db *sql.DB) map[string]string {
	queries := []string{
		"SELECT FROM_UNIXTIME(86400), @@max_sort_length, @@group_concat_max_len, @@sql_mode, @greeted",
		"REPLACE INTO shop.lax (id) VALUES (1)", // needs a lax sql_mode
		"SELECT ROUTINE_NAME, DEFINER FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'shop' ORDER BY 1",
		"SELECT TRIGGER_NAME, DEFINER, ACTION_ORDER FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop' ORDER BY 1",
		"SELECT EVENT_NAME, STATUS = 'ENABLED' FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'shop' ORDER BY 1",
	}
	const tables = "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME <> 'ticks' ORDER BY 1" // events may write that
	for name := range strings.Lines(rowsOf(t, db, tables)) {
		queries = append(queries, "SELECT * FROM shop.`"+strings.TrimSpace(name)+"`")
	}
	found := map[string]string{}
	for _, query := range append(queries, tables) {
		found[query] = rowsOf(t, db, query)
	}
	return found
}

// rowsOf returns a line for each row, or the server's error.
func rowsOf(t *testing.T, db *sql.DB, query string) string {
	rows, err := db.QueryContext(t.Context(), query)
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	columns, err := rows.Columns()
	succeeds(t, err)
	var text strings.Builder
	for rows.Next() {
		values := make([]any, len(columns))
		for i := range values {
			values[i] = new(sql.RawBytes)
		}
		succeeds(t, rows.Scan(values...))
		for _, value := range values {
			fmt.Fprintf(&text, "%s ", *value.(*sql.RawBytes))
		}
		text.WriteByte('\n')
	}
	succeeds(t, rows.Err())
	return text.String()
}

func sameAnswers(t *testing.T, when string, want, got map[string]string) {
	t.Helper()
	for query := range want {
		if got[query] != want[query] {
			t.Errorf("%s, %s gives\n%.400s\nand gave\n%.400s", when, query, got[query], want[query])
		}
	}
}
