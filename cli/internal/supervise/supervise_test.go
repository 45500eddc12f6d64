package supervise

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/durable"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantRefusal(t *testing.T, err error, cause string) {
	t.Helper()
	if !errors.Is(err, daemon.ErrNoRestart) || !strings.Contains(err.Error(), cause) {
		t.Errorf("got %v, want a refusal with %q", err, cause)
	}
}

func newCA(t *testing.T) dbserver.Authority {
	text, err := dbserver.NewAuthority()
	must(t, err)
	ca, err := dbserver.ParseAuthority(text)
	must(t, err)
	return ca
}

// restored returns a supervisor that has taken over a restored data directory, and has the volume open.
func restored(t *testing.T) *supervisor {
	s := &supervisor{Config: Config{
		Volume: Volume(t.TempDir()), Secrets: Secrets{ca: newCA(t)}, Address: "db-0.db:3306", Server: Program{version: "10.11.14-MariaDB"}, Log: hclog.NewNullLogger(),
	}}
	must(t, os.Mkdir(s.Volume.dataDir(), 0o700), os.WriteFile(s.Volume.path("mysql/ibdata1"), nil, 0o600))
	wantRefusal(t, s.checkVolume(), "did not create or restore")
	must(t, os.WriteFile(s.Volume.restoreFile(), nil, 0o600))
	lock, err := s.openVolume()
	must(t, err)
	t.Cleanup(func() { must(t, lock.Close()) })
	must(t, s.prepareData(t.Context()), s.writeOptions())
	return s
}

func TestForeignVolumes(t *testing.T) {
	s := restored(t)
	for cause, change := range map[string]func(*Config){
		"belongs to another fleet":           func(c *Config) { c.Secrets.ca = newCA(t) },
		"belongs to the server db-0.db:3306": func(c *Config) { c.Address = "db-1.db:3306" },
		"which mysql cannot open":            func(c *Config) { c.Server.version = "8.4.2" },
		"want an absolute path":              func(c *Config) { c.Volume += "/a b" },
	} {
		cfg := s.Config
		change(&cfg)
		wantRefusal(t, Run(t.Context(), cfg), cause)
	}
	if err := Run(t.Context(), s.Config); !errors.Is(err, durable.ErrInUse) {
		t.Errorf("a second container on the volume: %v", err)
	}
	must(t, os.WriteFile(s.Volume.recordFile(), []byte(`{"ca":`), 0o600))
	wantRefusal(t, s.checkVolume(), "volume.json")
}

func TestServerIDLasts(t *testing.T) {
	first := restored(t)
	next := &supervisor{Config: first.Config}
	must(t, next.checkVolume(), next.prepareData(t.Context()))
	if next.record != first.record {
		t.Errorf("after a restart: %+v, want %+v", next.record, first.record)
	}
	must(t, os.WriteFile(next.Volume.restoreFile(), nil, 0o600), next.prepareData(t.Context()), next.writeOptions())
	if next.record.ServerID == first.record.ServerID {
		t.Error("a restored server keeps the server_id of the abandoned history")
	}
	for file, line := range map[string]string{
		next.managed("").ReplicationFile(): "server_id = " + next.record.ServerID, next.Volume.baseOptions(): "!include " + next.Volume.restoredOptions(),
	} {
		if text, err := os.ReadFile(file); !strings.Contains(string(text), line+"\n") {
			t.Errorf("%s lacks %q (%v):\n%s", file, line, err, text)
		}
	}
}

func TestServerOptions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my.cnf")
	_, err := parseOptions([]string{"--defaults-file=" + file}, 1000)
	wantRefusal(t, err, "no such file")
	_, err = parseOptions([]string{"--user=mysql"}, 0)
	wantRefusal(t, err, "runs as root")
	for _, option := range []string{"--datadir=/x", "--server_id", "--skip-log-bin", "--loose-super_read_only=0", "-P3307"} {
		_, err = parseOptions([]string{option}, 1000)
		wantRefusal(t, err, "zero decides")
	}
	must(t, os.WriteFile(file, nil, 0o600))
	own := []string{"--log-bin-trust-function-creators=1", "--port-open-timeout=5"}
	p, err := parseOptions(append([]string{"--defaults-file=" + file}, own...), 1000)
	if err != nil || !slices.Equal(p.files, []string{file}) || !slices.Equal(p.options, own) {
		t.Errorf("got %+v (%v)", p, err)
	}
}

func TestFiltersAreRefused(t *testing.T) {
	testkit.NeedMaria(t)
	server, err := testkit.LookProgram("mariadbd")
	file := filepath.Join(t.TempDir(), "my.cnf")
	must(t, err, os.WriteFile(file, []byte("[server]\nbinlog_ignore_db = app\n"), 0o600))
	for _, option := range []string{"--defaults-file=" + file, "--binlog-do-db=app"} {
		_, err = FindProgram(t.Context(), []string{server, option, "--user=root"})
		wantRefusal(t, err, "a switch would lose them")
	}
}

func TestOverridesAreLogged(t *testing.T) {
	testkit.NeedMaria(t)
	server, err := testkit.LookProgram("mariadbd")
	file := filepath.Join(t.TempDir(), "my.cnf")
	must(t, err, os.WriteFile(file, []byte(`[mysqld]
sync-binlog = 0
binlog_format = MIXED
log_slave_updates = ON
innodb_flush_log_at_trx_commit = 2
plugin_load_add = server_audit
init_connect = "SET NAMES utf8mb4"
character_set_server = latin1
`), 0o600))
	var log strings.Builder
	s := &supervisor{Config: Config{Volume: Volume(t.TempDir()), Secrets: Secrets{ca: newCA(t)}, Address: "db-0.db:3306", Log: hclog.New(&hclog.LoggerOptions{Output: &log})}}
	s.Server, err = FindProgram(t.Context(), []string{server, "--defaults-file=" + file, "--innodb-flush-log-at-trx-commit=0", "--user=root"})
	must(t, err)
	lock, err := s.openVolume()
	must(t, err)
	s.warnOfOverrides(t.Context())
	must(t, lock.Close())
	if !strings.Contains(log.String(), `options="binlog_format=ROW sync_binlog=1"`) {
		t.Errorf("the log has %q", log.String())
	}
}
