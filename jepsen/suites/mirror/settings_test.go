package mirror

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql"
)

var (
	drawFlag = flag.Int("draw", 0, "run the mirror under so many random seeds of server settings")
	seedFlag = flag.Uint64("seed", 0, "run the mirror under this seed's server settings, and with -draw under the seeds that follow")
)

// fixedSeed is the one that TestMirror plays, with fixedClients. They are quick, and act on the greeting.
const fixedSeed = 1

var fixedClients = []string{"pdo", "pymysql"}

// settings are global variables, with their values as SQL.
type settings map[string]string

func (s settings) String() string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(s)) { // a character set precedes its collation
		list = append(list, "GLOBAL "+name+"="+s[name])
	}
	return "SET " + strings.Join(list, ", ")
}

// greetingReaders act on the flags of the greeting, whatever init_connect does. The proxy adjusts their sessions, and a server does not.
var greetingReaders = []string{"pdo", "mysqli", "pymysql"}

// misleadGreeting reports whether init_connect changes the autocommit or the quoting that the server greets with.
func (s settings) misleadGreeting() bool {
	const escapes = "NO_BACKSLASH_ESCAPES"
	return strings.Contains(s["init_connect"], "autocommit=0") && s["autocommit"] == "1" ||
		strings.Contains(s["init_connect"], escapes) && !strings.Contains(s["sql_mode"], escapes)
}

// drawSettings gives the same settings for the same seed. No timeout is so short that a starved machine reaches it.
func drawSettings(seed uint64, flavor string) settings {
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	var modes []string
	for _, mode := range []string{"ANSI_QUOTES", "NO_BACKSLASH_ESCAPES", "PIPES_AS_CONCAT", "IGNORE_SPACE", "ONLY_FULL_GROUP_BY", "HIGH_NOT_PRECEDENCE",
		"STRICT_ALL_TABLES", "NO_UNSIGNED_SUBTRACTION", "NO_AUTO_VALUE_ON_ZERO", "EMPTY_STRING_IS_NULL"} {
		if r.IntN(5) < 2 && (mode != "EMPTY_STRING_IS_NULL" || flavor == testkit.FlavorMariaDB) {
			modes = append(modes, mode)
		}
	}
	collation := pick("latin1_swedish_ci", "latin1_german2_ci", "utf8mb3_general_ci", "utf8mb4_bin", "utf8mb4_unicode_520_ci", "cp1251_general_ci")
	charset, _, _ := strings.Cut(collation, "_")
	return settings{
		"autocommit":           pick("0", "1"),
		"sql_mode":             "'" + strings.Join(modes, ",") + "'",
		"character_set_server": charset,
		"collation_server":     collation,
		"wait_timeout":         pick("300", "28800"),
		"interactive_timeout":  pick("400", "28800"),
		"net_read_timeout":     pick("30", "600"),
		"net_write_timeout":    pick("60", "600"),
		"lock_wait_timeout":    pick("100", "86400"),
		"init_connect": "'" + strings.ReplaceAll(pick("", "SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci", "SET @greeted=7, time_zone='+02:00'",
			"SET autocommit=0", "SET sql_mode='ANSI_QUOTES,NO_BACKSLASH_ESCAPES'", "SET @greeted=8; SET wait_timeout=500, sql_select_limit=100000"), "'", "''") + "'",
	}
}

func TestDrawSettings(t *testing.T) {
	const want = "SET GLOBAL autocommit=0, GLOBAL character_set_server=utf8mb3, GLOBAL collation_server=utf8mb3_general_ci, " +
		"GLOBAL init_connect='SET @greeted=7, time_zone=''+02:00''', GLOBAL interactive_timeout=28800, GLOBAL lock_wait_timeout=100, " +
		"GLOBAL net_read_timeout=600, GLOBAL net_write_timeout=600, " +
		"GLOBAL sql_mode='NO_BACKSLASH_ESCAPES,IGNORE_SPACE,NO_AUTO_VALUE_ON_ZERO,EMPTY_STRING_IS_NULL', GLOBAL wait_timeout=300"
	if got := drawSettings(fixedSeed, testkit.FlavorMariaDB).String(); got != want {
		t.Errorf("the fixed seed has other settings, under which TestMirror may fail:\n%s", got)
	}
}

// TestDrawnSettings runs all clients under the seeds of -draw or -seed.
func TestDrawnSettings(t *testing.T) {
	if *drawFlag == 0 && *seedFlag == 0 {
		t.Skip("needs -draw or -seed; TestMirror has one seed")
	}
	flavor, first := testkit.DefaultFlavor(), cmp.Or(*seedFlag, testkit.Seed())
	list := playing(t, flavor, nil)
	s := newScene(t, t.Context(), flavor, defaultDrain)
	for seed := first; seed < first+uint64(max(*drawFlag, 1)); seed++ {
		passed := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), playTime)
			defer cancel()
			s.underSettings(t, ctx, seed, list)
			s.sessionKeepsSettings(t, ctx)
		})
		if !passed {
			return // the primary may have stayed on the second server
		}
	}
}

// underSettings gives all servers a seed's settings until the test ends, and repeats the clients' checks.
func (s *scene) underSettings(t *testing.T, ctx context.Context, seed uint64, list []client) {
	drawn, before := drawSettings(seed, s.Servers[0].Flavor()), settings{}
	t.Logf("make mirror-settings SEED=%d: %v", seed, drawn)
	for name := range drawn {
		value, err := s.Servers[0].Value(ctx, "SELECT @@global."+name)
		if err != nil {
			t.Fatal(err)
		}
		before[name] = "'" + value + "'"
		if value != "" && strings.Trim(value, "0123456789") == "" {
			before[name] = value
		}
	}
	t.Cleanup(func() { s.configure(t, context.WithoutCancel(ctx), before) })
	s.configure(t, ctx, drawn)
	under := &scene{Stage: s.Stage, usualMode: before["sql_mode"]}
	t.Run("checks", func(t *testing.T) {
		for _, c := range list {
			t.Run(c.name, func(t *testing.T) {
				if drawn.misleadGreeting() && slices.Contains(greetingReaders, c.name) {
					t.Skip("this connector trusts the greeting, so it fails on the server itself")
				}
				t.Parallel()
				under.mirror(t, ctx, c)
			})
		}
	})
}

// configure sets the variables on all servers, and waits until the proxies greet as the primary does.
func (s *scene) configure(t *testing.T, ctx context.Context, values settings) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, atWork)
	defer cancel()
	for _, server := range s.Servers {
		if err := server.Exec(ctx, values.String()); err != nil { // also discards the test's idle connection, with its former settings
			t.Fatal(err)
		}
	}
	err := testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error {
		want, err := s.greeting(ctx, s.Servers[0].Addr())
		for _, proxy := range s.Proxies {
			if got, failed := s.greeting(ctx, proxy.MySQL()); err != nil || failed != nil || got != want {
				return fmt.Errorf("%s greets with %s, and the server with %s: %w", proxy.Name(), got, want, errors.Join(err, failed))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// greeting describes the parts of a greeting that follow the settings.
func (s *scene) greeting(ctx context.Context, address string) (text string, err error) {
	d := mysql.Dialer{Greeted: func(g mysql.ServerGreeting) {
		g.Version, g.Extended = "", 0
		text = fmt.Sprintf("%+v", g)
	}}
	err = d.Probe(ctx, address, stage.AppUser, s.Password())
	return text, err
}

// sessionKeepsSettings: a session has the settings of a direct connection, also after a switch. What it has set itself
// outlasts the new server's init_connect.
func (s *scene) sessionKeepsSettings(t *testing.T, ctx context.Context) {
	const look = "SELECT CONCAT_WS('|', @@autocommit, @@sql_mode, @@character_set_results, @@collation_connection, @@time_zone, @@wait_timeout, " +
		"@@net_write_timeout, @@sql_select_limit, @greeted, @own, LENGTH('\\\\'))"
	scripts := [][]string{
		{"DO 1"},
		{"SET @greeted=1, @own=CONCAT('a\\\\b', 1), time_zone='-01:00', autocommit=1", "SET NAMES latin1", "SET sql_mode=CONCAT('ANSI')"},
		{"SET @own=''", "SELECT mirror_session.twice(1)"},
	}
	if err := s.fresh(ctx, client{name: "session"}, s.Servers[0]); err != nil {
		t.Fatal(err)
	}
	read := func(c *sql.Conn) (text string) {
		t.Helper()
		if err := c.QueryRowContext(ctx, look).Scan(&text); err != nil {
			t.Fatal(err)
		}
		if _, err := c.ExecContext(ctx, "COMMIT"); err != nil {
			t.Fatal(err)
		}
		return text
	}
	open := func(address string, script []string) *sql.Conn {
		t.Helper()
		db, err := sql.Open("mysql", strings.Replace(s.DSN(s.Proxies[0]), s.Proxies[0].MySQL(), address, 1))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		c, err := db.Conn(ctx)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		for _, text := range script {
			if _, err := c.ExecContext(ctx, text); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
		}
		return c
	}
	var want []string
	var sessions []*sql.Conn
	for _, script := range scripts {
		want = append(want, read(open(s.Servers[0].Addr(), script)))
		sessions = append(sessions, open(s.Proxies[0].MySQL(), script))
	}
	for _, to := range []int{1, 0, -1} {
		for i, c := range sessions {
			if got := read(c); got != want[i] {
				t.Errorf("%q: directly %s, through the proxy %s", scripts[i], want[i], got)
			}
		}
		if to >= 0 {
			s.switchTo(t, ctx, to)
		}
	}
}

// excuseRefusals renames the checks that the server itself refuses under drawn settings, so that their errors are compared.
// Most checks must still work.
func excuseRefusals(t *testing.T, direct, proxied map[string]any) {
	t.Helper()
	var refused []string
	for check, answer := range direct {
		if !strings.HasPrefix(check, "refused.") && failure(answer) != "" {
			refused = append(refused, check)
		}
	}
	if len(refused) > len(direct)/5 {
		t.Errorf("the server itself refuses %d of %d checks, so they show little: %v", len(refused), len(direct), refused)
	}
	for _, check := range refused {
		for _, answers := range []map[string]any{direct, proxied} {
			if answer, answered := answers[check]; answered {
				answers["refused."+check] = answer
				delete(answers, check)
			}
		}
	}
}

// dropReports removes mysql2's reports of changed variables. A server reports those of init_connect with a later
// statement, and the proxy with the login.
func dropReports(answer any) {
	switch v := answer.(type) {
	case map[string]any:
		delete(v, "systemVariables")
		for _, inner := range v {
			dropReports(inner)
		}
	case []any:
		for _, inner := range v {
			dropReports(inner)
		}
	}
}
