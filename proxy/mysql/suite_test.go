package mysql

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/transport/markers"
)

var (
	suiteRoot    = flag.String("suite", "", "the directory that .ci/mysql-test.sh fills; without it, mysql-test does not run")
	suiteReplay  = flag.Bool("replay", false, "play mysql-test as users with replay; root has a table of markers")
	suiteOutputs = flag.String("outputs", "", "a directory that keeps the outputs of mysql-test's files that differ")
)

// suite runs the files of MariaDB's mysql-test.
type suite struct {
	root, dir, scratch string
	servers            *testkit.Pool
	spoiled            bool // the servers must not be used again

	outcomes                      map[string]int
	commands, taken, replicaReads int
	marked                        uint64
}

func newSuite(t *testing.T) *suite {
	if *suiteRoot == "" {
		t.Skip("make mysql-test runs this")
	}
	share := filepath.Join(*suiteRoot, "usr/share/mysql")
	zones, err := os.ReadFile(filepath.Join(share, "mysql_test_data_timezone.sql"))
	if err != nil {
		t.Fatal(err)
	}
	scratch, err := os.MkdirTemp("", "zero-") // a test's own directory is too long for a socket's path
	if err != nil {
		t.Fatal(err)
	}
	s := &suite{root: *suiteRoot, dir: filepath.Join(share, "mysql-test"), scratch: scratch, outcomes: map[string]int{}}
	programs := testkit.MariaDB()
	programs.Server = []string{filepath.Join(s.root, "usr/sbin/mariadbd")}
	s.servers = &testkit.Pool{Size: 2, Config: testkit.ServerConfig{Programs: programs, Args: []string{
		"--lc-messages-dir=" + share, "--character-sets-dir=" + share + "/charsets", "--secure-file-priv=" + scratch,
		"--log-bin=binlog", "--log-slave-updates", "--binlog-format=ROW", "--debug-no-sync", "--innodb-flush-log-at-trx-commit=0", "--innodb-use-native-aio=0",
		// The recorded results depend on these.
		"--character-set-server=latin1", "--default-storage-engine=MyISAM", "--use-stat-tables=preferably", "--histogram-type=JSON_HB", "--local-infile",
		"--key-buffer-size=1M", "--sort-buffer-size=256K", "--max-heap-table-size=1M", "--aria-pagecache-buffer-size=8M", "--log-bin-trust-function-creators",
	}}, Prepare: `ALTER USER root@localhost IDENTIFIED BY ''; CREATE USER repl@localhost IDENTIFIED BY 'repl'; GRANT REPLICATION SLAVE ON *.* TO repl@localhost;
		CREATE DATABASE mtr; CREATE PROCEDURE mtr.add_suppression(pattern TEXT) BEGIN END; USE mysql;` + "\n" + string(zones)}
	t.Cleanup(func() {
		s.dropServers(t)
		if err := os.RemoveAll(scratch); err != nil {
			t.Error(err)
		}
	})
	t.Setenv("TMPDIR", scratch) // the files expect std_data two levels above the data directory
	if err := os.CopyFS(filepath.Join(scratch, "std_data"), os.DirFS(filepath.Join(s.dir, "std_data"))); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *suite) dropServers(t *testing.T) {
	s.spoiled = false
	if err := s.servers.Close(); err != nil {
		t.Error(err)
	}
}

// loan gives servers back before their test ends.
type loan struct {
	*testing.T
	end func()
}

func (l *loan) Cleanup(f func()) { l.end = f }

// changesSystem matches what a reset of the servers does not undo.
var changesSystem = regexp.MustCompile(`(?i)\b(into|update|delete from|(alter|drop|rename) table)\s+mysql\.(user|global_priv|db|\w+_priv|proc|event|help|time)|use mysql;|` +
	`outfile|dumpfile|(copy|write|move)_file|\b(to|for|from|user)\s+'?(root|public)\b`)

// needsMore matches the includes by which a file asks for another build of the server, or for mysql-test-run's --big-test.
var needsMore = regexp.MustCompile(`include/(have_debug|have_debug_sync|is_embedded|windows|big_test)\.inc`)

// suiteOutput ends a run at its first wait in vain, because each further one would take half a minute.
type suiteOutput struct {
	strings.Builder
	end func()
}

func (o *suiteOutput) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("Timeout in wait_condition")) {
		o.end()
	}
	return o.Builder.Write(p)
}

// play runs a file on clean servers, at the address that connect returns. The error says where the file has stopped.
func (s *suite) play(t *testing.T, f suiteFile, limit time.Duration, connect func(a, b *mariadb) (address string, stop func())) (output string, err error) {
	lent := &loan{T: t}
	var pair []*mariadb
	group := s.servers.Take(lent)
	defer func() {
		lent.end()
		if s.spoiled || changesSystem.MatchString(f.text) {
			s.dropServers(t)
		}
	}()
	for _, server := range group.Servers {
		if err := server.Exec(t.Context(), "SET sql_log_bin=0; CREATE DATABASE test"); err != nil {
			t.Fatal(err)
		}
		pair = append(pair, &mariadb{addr: server.Addr(), proc: server, root: server.DB()})
	}
	tmp := filepath.Join(s.scratch, "tmp")
	if err := os.RemoveAll(tmp); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(tmp, 0o700); err != nil {
		t.Fatal(err)
	}
	address, stop := connect(pair[0], pair[1])
	defer stop()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(s.root, "usr/bin/mariadb-test"), "--no-defaults", "--silent", "--skip-ssl", "--protocol=tcp",
		"--host="+host, "--port="+port, "--socket="+tmp+"/none", "--user=root", "--database=test", "--max-connect-retries=1",
		"--character-sets-dir="+s.dir+"/../charsets", "--basedir="+s.dir+"/", "--tmpdir="+tmp, "--logdir="+tmp, "--test-file=main/"+f.name+".test")
	out, complaint := suiteOutput{end: cancel}, bytes.Buffer{}
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, &out, &complaint
	cmd.Env = []string{"LC_ALL=C", "MYSQL_TEST_DIR=" + s.dir, "MYSQLTEST_VARDIR=" + s.scratch, "MYSQL_TMP_DIR=" + tmp, "MASTER_MYPORT=" + port}
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%w: %s", err, &complaint)
	}
	return out.String(), nil
}

// direct returns a file's output on the server itself. The error says why that is not the recorded result.
func (s *suite) direct(t *testing.T, f suiteFile) (string, error) {
	if need := needsMore.FindString(f.text); need != "" {
		return "", fmt.Errorf("it needs %s", need)
	}
	recorded, err := os.ReadFile(filepath.Join(s.dir, "main", f.name+".result"))
	if err != nil {
		return "", err
	}
	output, err := s.play(t, f, 90*time.Second, func(a, _ *mariadb) (string, func()) { return a.addr, func() {} })
	if err == nil && output != string(recorded) {
		err = fmt.Errorf("its output is not the recorded one:\n%s", firstDifference(string(recorded), output))
	}
	return output, err
}

// proxied returns a file's output through a proxy with the pool and the read split, and the error at which it has stopped.
func (s *suite) proxied(t *testing.T, f suiteFile, damage func(*session)) string {
	output, err := s.play(t, f, 10*time.Minute, func(a, b *mariadb) (string, func()) {
		replicate(t, a, b)
		var greeting ServerGreeting
		nc, _, err := Dialer{Timeout: time.Minute, Greeted: func(g ServerGreeting) { greeting = g }}.dial(t.Context(), a.addr, backend.Login{User: "root", Caps: poolCaps})
		if err != nil {
			t.Fatal(err)
		}
		nc.Close()
		p := splitProxy(t, a, b, func(cfg *Config) {
			cfg.SweepInterval, cfg.Greeting = 500*time.Millisecond, func() ServerGreeting { return greeting }
		})
		if *suiteReplay {
			a.exec(t, "CREATE DATABASE "+markers.Database+"; "+markers.Create("root"))
		}
		for name, password := range f.accounts {
			p.dir.addUser(User{Name: name, Password: password, HostGroup: "main", ReadSplit: true})
			if *suiteReplay {
				p.useMarkers(name)
			}
		}
		r := &suiteRelay{rivalry: newRivalry(p, a, b, 30), t: t, damage: damage, kept: map[string]int{}}
		address, stop := r.listen()
		return address, func() {
			stop()
			t.Logf("%d commands, %d connections taken, %d reads on the replica; kept for %v", r.commands, r.taken, p.reads(""), r.kept)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if err := cmp.Or(r.stopped, r.catchUp(ctx)); err != nil { // a reset would wait for a busy applier
				t.Log(err)
				s.spoiled = true
			}
			s.marked += p.stats.outcomes.marked.Load()
			s.commands, s.taken, s.replicaReads = s.commands+r.commands, s.taken+r.taken, s.replicaReads+int(p.reads(""))
		}
	})
	if err != nil {
		output += "stopped: " + strings.Join(strings.Fields(err.Error()), " ") + "\n"
	}
	return output
}

// TestMariaDBSuite plays files of mysql-test directly and through the proxy. With -long it plays all that pass directly.
func TestMariaDBSuite(t *testing.T) {
	s, names := newSuite(t), strings.Fields(gateFiles)
	if *long {
		var err error
		if names, err = filepath.Glob(filepath.Join(s.dir, "main", "*.test")); err != nil {
			t.Fatal(err)
		}
	}
	played := 0
	for _, name := range names {
		name = strings.TrimSuffix(filepath.Base(name), ".test")
		t.Run(name, func(t *testing.T) {
			played++
			s.check(t, readSuiteFile(s.dir, name))
		})
	}
	t.Logf("%v; %d commands, %d connections taken, %d reads on the replica", s.outcomes, s.commands, s.taken, s.replicaReads)
	if played < len(names) { // -run has picked
		return
	}
	if *suiteReplay && s.marked == 0 {
		t.Error("no commit had a marker")
	}
	if compared := s.outcomes["identical"] + s.outcomes["listed difference"]; compared*3 <= played || s.taken*10 <= s.commands || s.replicaReads*100 <= s.commands {
		t.Error("the run shows too little: it needs a third of the files, a connection taken in 10 commands, and a read on the replica in 100")
	}
}

func (s *suite) check(t *testing.T, f suiteFile) {
	outcome := "failed"
	defer func() { s.outcomes[outcome]++ }()
	if f.leftOut != "" {
		outcome = "left out"
		t.Skip("left out: ", f.leftOut)
	}
	want, err := s.direct(t, f)
	if err != nil {
		outcome = "fails directly"
		t.Skipf("fails directly: %.600v", err)
	}
	got := s.proxied(t, f, nil)
	if got == want {
		outcome = "identical"
		return
	}
	if *suiteOutputs != "" {
		if err := os.WriteFile(filepath.Join(*suiteOutputs, f.name+".proxied"), []byte(got), 0o644); err != nil {
			t.Error(err)
		}
	}
	if difference := unlisted(f.name, want, got); difference != "" {
		t.Fatalf("the proxy changes the output:\n%s", difference)
	}
	outcome = "listed difference"
}

// TestMariaDBSuiteCanFail is the negative control: sessions forget their variables with their connections.
func TestMariaDBSuiteCanFail(t *testing.T) {
	s := newSuite(t)
	f := readSuiteFile(s.dir, "empty_string_literal")
	if f.leftOut != "" {
		t.Fatal(f.leftOut)
	}
	want, err := s.direct(t, f)
	if err != nil {
		t.Fatal(err)
	}
	if unlisted(f.name, want, s.proxied(t, f, forgetVariables)) == "" {
		t.Error("no difference was found")
	}
}

func forgetVariables(s *session) { s.state.ForgetRecords() }
