package mysql

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func digestsOf(p *testProxy) map[string]api.QueryDigest {
	all := map[string]api.QueryDigest{}
	for from := 0; ; {
		page := p.Digests(from)
		for _, d := range page.Digests {
			all[d.Text] = d
		}
		if from = page.Next; from == 0 {
			return all
		}
	}
}

func TestMySQLStatementsAreSeen(t *testing.T) { TestStatementsAreSeen(t) }

// TestStatementsAreSeen: digests, the list of sessions, an operator's kill, and the slow log as pt-query-digest reads it.
func TestStatementsAreSeen(t *testing.T) {
	a, _ := servers(t)
	file := filepath.Join(t.TempDir(), "slow.log")
	p := newProxy(t, a.addr, unhurried, func(c *Config) {
		c.SlowLog, c.SlowLogTime = file, func() time.Duration { return 10 * time.Millisecond }
	})
	c := p.conn(t)
	mustExec(t, c, "CREATE TABLE t (v TEXT)")
	mustExec(t, c, "INSERT INTO t VALUES ('secret'), ('secret')")
	mustExec(t, c, "INSERT INTO t VALUES (?)", "secret")
	for range 3 {
		one(t, c, "SELECT SLEEP(0.02) /* secret */")
	}
	_, err := c.ExecContext(t.Context(), "SELECT a secret b")
	wantError(t, err, codeSyntax, "syntax")

	var session api.ClientSession
	for _, query := range []bool{true, false} {
		ended := make(chan error, 1)
		go func() {
			var n int
			ended <- c.QueryRowContext(t.Context(), "SELECT COUNT(*) FROM t WHERE SLEEP(600)").Scan(&n)
		}()
		eventually(t, "the statement runs", func() bool {
			session = p.Sessions(api.ProxySessionsRequest{User: testUser}).Sessions[0]
			return a.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep' AND ID=?", session.Thread) == "1" && session.State == "running"
		})
		if session = p.Sessions(api.ProxySessionsRequest{ID: session.ID}).Sessions[0]; session.Statement != "select count(*) from t where sleep(?)" || session.Database != "shop" {
			t.Errorf("%+v", session)
		}
		if _, err := p.KillSession(t.Context(), api.ProxySessionKillRequest{ID: session.ID, User: "other"}); !errors.Is(err, &api.Error{Code: api.KeyMissing}) {
			t.Errorf("a kill with another user's name: %v", err)
		}
		if answer, err := p.KillSession(t.Context(), api.ProxySessionKillRequest{ID: session.ID, User: testUser, Query: query}); err != nil || answer.Running != "" {
			t.Fatal(answer, err)
		}
		<-ended
		if _, err := c.ExecContext(t.Context(), "DO 1"); query != (err == nil) {
			t.Errorf("after the kill, with query=%v: %v", query, err)
		}
	}
	eventually(t, "the slow log is written", func() bool { // Shutdown waits only briefly for the disk
		logged, _ := os.ReadFile(file)
		return strings.Count(string(logged), "\nselect sleep(?);") == 3
	})
	if err := p.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	all := digestsOf(p)
	insert, sleep := all["insert into t values (...)"], all["select sleep(?)"]
	if insert.Calls != 2 || insert.Affected != 3 || sleep.Rows != 3 || sleep.TotalUS < 50_000 || all["syntax error"].Errors != 1 {
		t.Errorf("%+v", all)
	}
	logged, err := os.ReadFile(file)
	if err != nil || strings.Contains(fmt.Sprint(all)+string(logged), "secret") {
		t.Fatalf("%v\n%+v\n%s", err, all, logged)
	}
	if _, err := exec.LookPath("pt-query-digest"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("SKIPPED: pt-query-digest is not installed")
	}
	// Without --no-version-check the tool would ask its maker's server.
	out, err := exec.CommandContext(t.Context(), "pt-query-digest", "--no-version-check", "--output=json", "--filter", "$event->{arg} =~ /^select sleep/", file).CombinedOutput()
	report := strings.Join(strings.Fields(string(out)), "")
	for _, want := range []string{`"fingerprint":"selectsleep(?)"`, `"query_count":3`, `"db":{"value":"shop"}`, `"user":{"value":"app"}`, `"host":{"value":"127.0.0.1"}`, `"Server_time"`} {
		if err != nil || !strings.Contains(report, want) {
			t.Fatalf("pt-query-digest does not report %s: %v\n%s", want, err, out)
		}
	}
}
