package upstream

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestSource(t *testing.T) {
	simnet.RealTime(t, "MariaDB servers")
	newRig(t, testkit.MariaDB(), "--gtid-strict-mode", "--log-slave-updates").story()
}

func TestMySQLSource(t *testing.T) {
	simnet.RealTime(t, "MySQL servers")
	testkit.NeedMySQL(t)
	newRig(t, testkit.MySQL(), "--gtid-mode=ON", "--enforce-gtid-consistency").story()
}

type rig struct {
	*testing.T
	source, local *testkit.Server
	scene         Scene
	w             *Watcher
}

func (r *rig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) exec(s *testkit.Server, statements ...string) {
	r.Helper()
	r.ok(s.Exec(r.Context(), statements...))
}

// says checks that a value has a text. The empty text demands an empty value.
func (r *rig) says(value any, want string) {
	r.Helper()
	if got := strings.Trim(fmt.Sprint(value), "[]"); !strings.Contains(got, want) || want == "" && got != "" {
		r.Errorf("%.2000q, want %q", got, want)
	}
}

func newRig(t *testing.T, programs testkit.Programs, args ...string) *rig {
	r, certificate, dir := &rig{T: t}, testkit.Issue(t, testkit.CertificateConfig{}), t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	r.ok(certificate.Write(cert, key))
	args = append(args, "--log-bin=binlog", "--binlog-format=ROW", "--binlog-expire-logs-seconds=7200")
	r.local = testkit.StartServer(t, testkit.ServerConfig{Programs: programs, ID: 2, Args: args})
	r.source = testkit.StartServer(t, testkit.ServerConfig{Programs: programs, ID: 1, Args: append(args, "--ssl-cert="+cert, "--ssl-key="+key)})
	statements, err := mysql.InitStatements(mysql.InitParams{Flavor: mysql.Flavor(r.local.Flavor()), Strict: true,
		AgentUser: "zero_agent", AgentPassword: "a", ReplicationUser: "zero_repl", ReplicationPassword: "r"})
	r.ok(err)
	r.exec(r.local, strings.Join(statements, ";"))
	db, err := mysql.New(mysql.Config{Address: r.local.Addr(), Socket: r.local.Socket(), User: "zero_agent",
		Password: func() (string, error) { return "a", nil }, StrictAccounts: true, StatementTimeout: time.Minute})
	r.ok(err)
	db.ExpectFlavor(mysql.Flavor(r.local.Flavor()))
	r.scene = Scene{Group: "g", Primary: true, Source: site.Source{
		Addresses: []string{r.source.Addr()}, User: "feed", Password: "f", CA: string(certificate.CertPEM), Outside: true,
	}}
	files := statefile.Open(dir, hclog.NewNullLogger())
	r.w = NewWatcher(Config{Database: db, Dir: dir, Scene: func() Scene { return r.scene }, Log: hclog.NewNullLogger()})
	t.Cleanup(func() { r.w.hangUp(); files.Close(); db.Close() })
	return r
}

// inspect waits for an answer, as the keepers do.
func (r *rig) inspect(changes ...func(*site.Source)) (found site.Inspection) {
	r.Helper()
	order := site.InspectOrder{SourceOrder: site.SourceOrder{HostGroup: "g", Source: r.scene.Source}, StillMS: 1}
	for _, change := range changes {
		change(&order.Source)
	}
	testkit.Await(r, "an inspection", func(context.Context) (err error) {
		found, err = r.w.Inspect(r.Context(), order)
		return err
	})
	return found
}

// look waits for a new sample.
func (r *rig) look() {
	r.Helper()
	var err error
	r.scene.State, err = r.w.cfg.Database.State(r.Context())
	r.ok(err)
	before := time.Now()
	testkit.Eventually(r, "a sample", func() bool {
		r.w.look(r.Context(), r.scene)
		return r.w.last.asked.After(before)
	})
}

func (r *rig) follow(replica, primary *testkit.Server) {
	r.Helper()
	r.exec(replica, fmt.Sprintf(replica.SQL("CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='feed', MASTER_PASSWORD='f', MASTER_USE_GTID=slave_pos"),
		testkit.Loopback, primary.Port())+replica.Pick("", ", GET_SOURCE_PUBLIC_KEY=1"), replica.SQL("START SLAVE"))
}

func (r *rig) purge(s *testkit.Server) {
	r.exec(s, "FLUSH LOCAL BINARY LOGS")
	end, err := s.BinlogEnd(r.Context())
	r.ok(err)
	testkit.Eventually(r, "one log is left", func() bool {
		r.exec(s, "PURGE BINARY LOGS TO '"+end["File"]+"'")
		logs, _ := s.Rows(r.Context(), "SHOW BINARY LOGS")
		return len(logs) == 1
	})
}

func (r *rig) story() {
	r.logsIn()
	r.movesIn()
	r.lags()
	r.savesExtra()
	r.noticesALoss()
}

func (r *rig) logsIn() {
	r.exec(r.source, "CREATE USER feed IDENTIFIED BY 'f'", "CREATE DATABASE shop", "CREATE TABLE shop.t (v VARCHAR(20) PRIMARY KEY)")
	r.says(r.inspect(func(s *site.Source) { s.Password = "wrong" }).Refusals, "check the password")
	r.says(r.inspect(func(s *site.Source) { s.CA = string(testkit.Issue(r, testkit.CertificateConfig{}).CertPEM) }).Refusals, "--ca")
	misnamed := r.scene.Source
	misnamed.Addresses = []string{fmt.Sprint("localhost:", r.source.Port())}
	r.says(r.inspect(func(s *site.Source) { *s = misnamed }).Refusals, "a host name of that certificate")
	testkit.Eventually(r, "the source is not trusted", func() bool { return r.w.connect(r.Context(), misnamed) != nil && r.w.Untrusted() != nil })
	testkit.Await(r, "a login", func(context.Context) error { return r.w.connect(r.Context(), r.scene.Source) })
	r.ok(r.w.Untrusted())
	r.says(r.inspect().Refusals, "GRANT REPLICATION SLAVE")
	r.exec(r.source, "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO feed")
	found := r.inspect()
	r.says(found.Refusals, "")
	r.says(found.NeedsCopy, "never had")
	r.says(found.Warnings, "does not show which accounts")
}

func (r *rig) movesIn() {
	r.exec(r.source, "GRANT SELECT, EVENT"+r.source.Pick(", SLAVE MONITOR", "")+" ON *.* TO feed", "CREATE ROLE ops", "CREATE USER cron", "GRANT ops TO cron",
		"GRANT "+r.source.Pick("READ_ONLY ADMIN", "CONNECTION_ADMIN")+" ON *.* TO ops",
		"CREATE DEFINER=cron EVENT shop.`back``tick` ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1",
		"CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY DO DO 1", "SET GLOBAL event_scheduler=ON, read_only=1")
	r.follow(r.local, r.source)
	r.ok(r.local.WaitCaughtUp(r.Context(), r.source.Instance))
	r.exec(r.local, r.local.SQL("STOP SLAVE"))
	found := r.inspect()
	r.says(found.NeedsCopy+found.Extra, "")
	r.says(found.Warnings, "event_scheduler=OFF")
	r.says(found.Warnings[:len(found.Warnings)-1], r.source.Pick("refuse switchovers", ""))
	r.says(found.Bypass, "'cron'@'%'")
	r.says(found.Databases, "shop")
	r.says(found.Events, "shop.nightly")
	r.says(found.ReadOnly && found.Still, "true")
	r.says(found.Scheduler, "ON")
	r.exec(r.source, "SET GLOBAL event_scheduler=OFF")
	found, err := r.w.Inspect(r.Context(), site.InspectOrder{SourceOrder: site.SourceOrder{Source: r.scene.Source}, OnlyEvents: true})
	r.ok(err)
	r.says(found.Scheduler, "OFF")
	r.says(found.Events, "shop.nightly")
	r.says(found.Databases, "")
	testkit.Await(r, "an inspection", func(context.Context) (err error) {
		found, err = r.w.Inspect(r.Context(), site.InspectOrder{SourceOrder: site.SourceOrder{Source: r.scene.Source}, Enable: []string{"shop.back`tick"}})
		return err
	})
	r.says(found.Enable, "ALTER DEFINER = `cron`@`%` EVENT `shop`.`back``tick` ENABLE")

	r.exec(r.source, r.source.Pick("SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos", "DO 0"))
	r.follow(r.source, r.local)
	testkit.Eventually(r, "a circle is refused", func() bool { return strings.Contains(fmt.Sprint(r.inspect().Refusals), "each would follow the other") })
	r.says(r.inspect().State, "-") // for the watch after a move
	r.exec(r.source, r.source.SQL("STOP SLAVE"), "SET GLOBAL read_only=0")
}

func (r *rig) lags() {
	r.scene.Role.Role = api.SiteStandby
	r.look()
	r.says(r.w.Seen().KeepsLogsS, "7200")
	level := r.w.last.asked
	r.exec(r.source, "INSERT INTO shop.t VALUES ('unseen')")
	r.look()
	if !r.w.lag.level.Equal(level) || r.w.Seen().LagMS < 0 {
		r.Errorf("the lag counts from %v, want %v", r.w.lag.level, level)
	}
	r.purge(r.source)
	r.says(r.inspect().NeedsCopy, "purged")
}

func (r *rig) savesExtra() {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	saver, shared := NewSaver(r.w.cfg), r.inspect().State
	running.Go(func() { saver.Run(ctx) })
	save := func() (extra site.Extra, err error) {
		for !extra.Done && err == nil {
			extra, err = saver.Save(ctx, site.ExtraOrder{HostGroup: "g", Shared: shared})
		}
		return extra, err
	}
	write := func(statement string) {
		r.exec(r.local, "SET GLOBAL read_only=0", statement, "FLUSH LOCAL BINARY LOGS", "SET GLOBAL "+r.local.Pick("read_only", "super_read_only")+"=1")
	}
	write("DO 0")
	extra, err := save()
	r.ok(err)
	r.says(extra.GTIDs+extra.File, "")

	write("INSERT INTO shop.t VALUES ('first')")
	write("INSERT INTO shop.t VALUES ('second')")
	r.says(r.inspect().NeedsCopy, "the source lacks")
	r.look()
	r.says(r.w.Lost(), "")
	extra, err = save()
	r.ok(err)
	text, err := os.ReadFile(extra.File)
	r.ok(err)
	r.says(string(text), "@1='first'")
	r.says(string(text), "@1='second'")
	r.says(strings.Contains(string(text), "CREATE"), "false")
	info, err := os.Stat(extra.File)
	r.ok(err)
	r.says(info.Mode(), "-rw-------")

	r.purge(r.local)
	again, err := save()
	r.ok(err)
	r.says(again.File, extra.File)
	write("INSERT INTO shop.t VALUES ('third')")
	_, err = save()
	r.says(err, errPurged.Error())
}

func (r *rig) noticesALoss() {
	reset := "RESET MASTER"
	if r.scene.State.Flavor == mysql.MySQL && r.scene.State.Parsed.AtLeast(8, 2) {
		reset = "RESET BINARY LOGS AND GTIDS"
	}
	r.exec(r.source, reset, r.source.Pick("SET GLOBAL gtid_slave_pos=''", "DO 0"))
	r.look()
	r.says(r.w.Lost(), "lacks transactions")
	for n := range 20 { // the source uses the GTIDs again
		r.exec(r.source, fmt.Sprintf("INSERT INTO shop.t VALUES (%d)", n))
	}
	r.w.hangUp()
	r.w = NewWatcher(r.w.cfg)
	r.look()
	r.says(r.w.Lost(), "lacks transactions")
	r.says(r.inspect().NeedsCopy, "lacks transactions")
	r.ok(statefile.Clear(r.w.cfg.Dir, statefile.Rewind))
	r.says(r.w.Lost(), "")
}
