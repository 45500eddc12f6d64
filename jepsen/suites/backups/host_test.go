package backups

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// TestHost covers what an agent does beside clones and backups.
func TestHost(t *testing.T) {
	s := newScene(t, 2)
	s.step("the logs are rotated", func(s *scene) {
		db := s.dbs[1]
		s.must(s.agents[1].Stop(s.Context()))
		s.must(db.Restart(s.Context(), "--log-error=error.log", "--slow-query-log", "--slow-query-log-file=slow.log", "--long-query-time=0"))
		s.must(s.agents[1].Start(s.Context(), "--rotate-logs-size=100"))
		for _, name := range []string{"error.log.1", "error.log", "slow.log.1", "slow.log"} {
			s.await(func() error {
				s.sql(1, "STOP SLAVE SQL_THREAD", "START SLAVE SQL_THREAD") // writes to both logs
				text, err := os.ReadFile(filepath.Join(db.DataDir(), name))
				return expect(len(text) > 0, "%s is empty: %v", name, err)
			})
		}
		s.awaitPage(1, "/metrics", http.StatusOK, "zero_logs_failures_total 0")
	})
	s.step("broken replication does not serve", func(s *scene) {
		s.probe(1, "SERVING")
		s.sql(1, "SET STATEMENT sql_log_bin=0 FOR DROP DATABASE app")
		s.sql(0, "CREATE TABLE app.t(id INT PRIMARY KEY)")
		s.probe(1, "NOT_SERVING")
		s.awaitPage(1, "/readyz", http.StatusServiceUnavailable, "hasIOThreadError=false, hasSQLThreadError=true, isUnderCloning=false")
		s.awaitPage(1, "/metrics", http.StatusOK, `zero_rpc_calls_total{code="OK",method="/grpc.health.v1.Health/Check"}`)
	})
}

// The account that init prints for mariadb-backup suffices, and is used.
func TestBackupAccount(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 2)
	ref, err := s.fleet.Secret("backup", "backup-"+password)
	s.must(err)
	account := "--backup-password-ref=" + ref
	s.must(s.fleet.InitAccounts(s.Context(), s.dbs[1], s.agentAccount, s.replicationAccount, account))
	s.sql(1, "SET GLOBAL general_log_file='general.log', GLOBAL general_log=1")
	s.must(s.agents[1].Restart(s.Context(), account))
	s.healthy()
	s.awaitZeroctl("backup", "create", group, "--from", s.dbs[1].Addr())
	text, err := os.ReadFile(filepath.Join(s.dbs[1].DataDir(), "general.log"))
	s.must(expect(bytes.Contains(text, []byte("zero_backup@")), "zero_backup did not log in: %v", err))
}

// awaitPage waits until a page of an agent's HTTP port has the status and the text.
func (s *scene) awaitPage(db int, path string, status int, text string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	s.must(fleet.WaitHTTP(ctx, s.agents[db].URL(path), func(got int, body []byte) error {
		return expect(got == status && bytes.Contains(body, []byte(text)), "%s: %d without %q: %.300s", path, got, text, body)
	}))
}
