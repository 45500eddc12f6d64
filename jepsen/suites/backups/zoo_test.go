package backups

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var zooSeed = flag.Uint64("zoo-seed", 0, "the only seed of TestZoo; 0: seed 1, and with -long two more fixed seeds and one from ZERO_SEED")

// zooSettings is a draw of the settings that shape data.
type zooSettings struct {
	zone                string // TZ
	pageSize            int    // KiB
	encrypted, separate bool
	install             []string // the options that the first start needs too
	options             []string
}

// drawZooSettings draws the settings. Seed 1 takes the last choice of each, which is never the default.
func drawZooSettings(seed uint64) (h zooSettings) {
	r := rand.New(rand.NewPCG(seed, ^seed))
	pick := func(n int) int {
		if seed == 1 {
			return n - 1
		}
		return r.IntN(n)
	}
	one := func(choices ...string) []string { return strings.Fields(choices[pick(len(choices))]) }
	h.zone = one("UTC0", "JST-9", "NZST-12NZDT,M9.5.0,M4.1.0/3", "CET-1CEST,M3.5.0,M10.5.0/3")[0]
	h.pageSize, h.encrypted, h.separate = []int{16, 4, 32, 64, 8}[pick(5)], pick(2) == 1, pick(2) == 1
	h.install = slices.Concat([]string{fmt.Sprintf("--innodb-page-size=%dk", h.pageSize)},
		one("", "--innodb-undo-tablespaces=2"), one("", "--lower-case-table-names=1"))
	h.options = slices.Concat(h.install, []string{"--plugin-load-add=ha_archive", "--plugin-load-add=ha_blackhole", "--plugin-load-add=auth_ed25519"},
		one("--default-time-zone=-03:30", "", ""),
		one("", "--character-set-server=latin1", "--character-set-server=utf8mb4 --collation-server=utf8mb4_bin"),
		one("", "--innodb-ft-min-token-size=2 --ft-min-word-len=2"), one("", "--innodb-ft-enable-stopword=0 --ft-stopword-file="),
		one("", "--innodb-compression-default=1", "--innodb-default-row-format=compact"),
		one("", "--div-precision-increment=9"), one("", "--explicit-defaults-for-timestamp=0"), one("", "--log-bin-compress"),
		one("", "--old-mode="))
	return h
}

// enginePlaces are the options that move an engine's files, with those files.
var enginePlaces = map[string]string{
	"innodb-data-home-dir": "ibdata*", "innodb-log-group-home-dir": "ib_logfile*", "innodb-undo-directory": "undo*", "aria-log-dir-path": "aria_log*",
}

// programs run a server in the zooSettings's time zone.
func (z *zoo) programs() testkit.Programs {
	p := testkit.MariaDB()
	server, err := testkit.LookProgram(p.Server[0])
	z.must(err)
	p.Server, p.Install = []string{"env", "TZ=" + z.zone, server}, append(p.Install, z.install...)
	return p
}

func (z *zoo) newServer(i int) *fleet.Maria {
	name, options := fmt.Sprint("db", i+1), slices.Clone(z.options)
	if z.encrypted {
		z.must(os.WriteFile(z.path("keys"), []byte("1;"+strings.Repeat("5a", 32)+"\n"), 0o600))
		options = append(options, "--plugin-load-add=file_key_management", "--file-key-management-filename="+z.path("keys"),
			"--innodb-encrypt-tables=ON", "--innodb-encrypt-log", "--aria-encrypt-tables")
	}
	for option := range enginePlaces {
		if z.separate {
			options = append(options, "--"+option+"="+z.path(name, option))
		}
	}
	db, err := z.fleet.NewMaria(z.Context(), fleet.MariaConfig{Name: name, Host: z.fleet.Host(firstDBHost + i), Programs: z.programs(), Args: options})
	z.must(err)
	z.must(os.Mkdir(z.path(name, "far"), 0o700))
	for option, pattern := range enginePlaces {
		if files, _ := filepath.Glob(filepath.Join(db.DataDir(), pattern)); z.separate {
			z.must(os.Mkdir(z.path(name, option), 0o700))
			for _, file := range files {
				z.must(os.Rename(file, z.path(name, option, filepath.Base(file))))
			}
		}
	}
	return db
}

// newZoo starts a primary, a replica that is copied, and a replica that a clone can replace.
func newZoo(t *testing.T, seed uint64) *zoo {
	testkit.NeedMaria(t)
	z := &zoo{scene: newStorage(t, 3), zooSettings: drawZooSettings(seed), seed: seed}
	t.Logf("-zoo-seed %d: %+v", seed, z.zooSettings)
	t.Cleanup(z.checkLogs)
	keepers, err := z.fleet.NewKeepers(t.Context(), fleet.KeeperConfig{Process: z.process(keeperHost)})
	z.must(err)
	z.must(keepers[0].Start(t.Context()))
	for i := range 3 {
		z.dbs = append(z.dbs, z.newServer(i))
	}
	z.must(z.fleet.StartGroup(t.Context(), z.dbs, password))
	z.populate()
	z.dbs[2].ExpectEnd()
	t.Cleanup(func() { // the fleet does not know the server that the agent starts
		z.must(mysql.Signal(z.dbs[2].DataDir(), unix.SIGKILL))
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		z.must(testkit.Poll(ctx, 10*time.Millisecond, func(context.Context) error { return expect(!mysql.Runs(z.dbs[2].DataDir()), "db3 survives") }))
	})
	lendRef, err := z.fleet.Secret("lend", "scene-lend-token")
	z.must(err)
	for i, db := range z.dbs {
		agent, err := z.fleet.NewAgent(t.Context(), fleet.AgentConfig{
			Name: fmt.Sprint("agent", i+1), Process: z.process(firstDBHost + i), Maria: db, Account: z.agentAccount, Replication: z.replicationAccount,
			Args: append(z.storageFlags("backup-"), "--backup-continuous", "--listen", z.at(firstDBHost+i, fleet.PeerPort), "--peer-token-ref", z.passwordRef,
				"--lend-token-ref", lendRef, "--clone-start-command", "exec timeout -s KILL 10m "+strings.Join(db.Command(), " ")),
		})
		z.must(err)
		z.agents = append(z.agents, agent)
	}
	z.must(fleet.StartAll(t.Context(), z.agents...))
	t.Cleanup(func() { z.must(z.agents[2].Kill()) }) // before its server
	z.publish()
	z.await(func() error {
		text := z.zeroctl("status").Stdout
		return expect(strings.Contains(text, "read-write") && strings.Count(text, " member ") == 2, "%s", text)
	})
	return z
}

// restorePoint is a moment of the zoo, with the flags that restore it.
type restorePoint struct {
	gtid   string
	census []string
	target []string
}

// sight lets the writers do a drawn amount of work, and then stops them for a census.
func (z *zoo) sight(r *rand.Rand) restorePoint {
	enough := z.writes.Load() + 20 + r.Int64N(100)
	z.await(func() error { return expect(z.writes.Load() >= enough || z.Failed(), "the writers stand still") })
	z.still.Lock()
	defer z.still.Unlock()
	at := restorePoint{gtid: z.value(0, "SELECT @@gtid_binlog_pos"), census: z.census(z.dbs[0])}
	at.target = []string{"--to-gtid", at.gtid}
	if r.IntN(2) == 0 {
		at.target = []string{"--to-time", z.nextSecond()}
	}
	return at
}

// restoreTo starts the result under option files that point to other engine files, and that end with the result's own.
func (z *zoo) restoreTo(name string, want restorePoint) {
	// The fleet names a character set on the command line, which no option file overrides.
	charset := "--character-set-server=" + z.value(0, "SELECT @@global.character_set_server")
	db, err := z.fleet.NewMaria(z.Context(), fleet.MariaConfig{Name: name, Programs: z.programs(), Args: []string{charset}})
	z.must(err)
	z.must(os.RemoveAll(db.DataDir()))
	var report restore.Report
	z.fromStorage(&report, "restore", append(want.target, "--dir", db.DataDir(), "--owner", "root")...)
	z.Logf("%v: %d transactions up to %s", want.target, report.Transactions, report.Position)
	warnings := fmt.Sprint(report.Warnings)
	if report.Position != want.gtid || !strings.Contains(warnings, "zoo.cache") || !strings.Contains(warnings, "zoo.archive") ||
		strings.Contains(warnings, "innodb_log_group_home_dir") != z.separate {
		z.Errorf("want %s, and warnings of MEMORY and ARCHIVE tables and separate directories: %+v", want.gtid, report)
	}
	text := "[mariadbd]\ninnodb_ft_min_token_size=5\nft_min_word_len=5\n"
	for option := range enginePlaces {
		text += option + "=" + z.path(name, "absent") + "\n"
	}
	z.must(os.WriteFile(db.SettingsFile(), []byte(text+"!include "+filepath.Join(db.DataDir(), restore.OptionFile)+"\n"), 0o600))
	z.must(db.Start(z.Context()))
	z.compare(db, want.census)
	z.must(db.Kill())
}

// TestZoo backs up and clones a busy replica, restores drawn moments, and compares rows, definitions and answers with the primary's.
func TestZoo(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	seeds, moments := []uint64{1}, 1
	if *long {
		seeds, moments = []uint64{1, 11, 12, 12 + testkit.Seed()}, 2
	} else {
		t.Parallel()
	}
	if *zooSeed != 0 {
		seeds = []uint64{*zooSeed}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			z, r := newZoo(t, seed), rand.New(rand.NewPCG(seed, 100))
			z.sql(0, "INSERT INTO zoo.archive VALUES (0, 'before the backup')")
			z.caughtUp(1)
			z.copied.Store(true)
			z.mayRebuild.Store(true)
			stop := z.write()
			z.fullBackup("--from", z.dbs[1].Addr())
			z.mayRebuild.Store(false)
			z.copied.Store(false)
			z.sql(0, afterBackup...)
			var sightings []restorePoint
			for range moments {
				sightings = append(sightings, z.sight(r))
			}
			z.still.Lock()
			z.cloned.Store(true)
			z.copied.Store(true)
			z.caughtUp(1)
			z.still.Unlock()
			clone := z.accepted("clone", "start", z.dbs[2].Addr(), "--from", z.dbs[1].Addr(), "--force")
			stop()
			z.sql(0, "INSERT INTO zoo.far (n, body) VALUES (0, 'last')", "OPTIMIZE TABLE zoo.far, zoo.farparts")
			z.archived(0)
			z.survey("verify")
			for i, want := range sightings {
				z.restoreTo(fmt.Sprint("restored", i), want)
			}
			z.must(expect(clone.Code == 0, "clone: %+v", clone))
			z.reports("backup-volatile")
			z.reports("clone-volatile")
			z.caughtUp(2)
			z.compare(z.dbs[2], z.census(z.dbs[0]))
			if *long && seed == 1 {
				z.unrestorableTables()
			}
		})
	}
}

func (z *zoo) reports(text string) {
	z.Helper()
	z.await(func() error {
		status := z.zeroctl("status", "-o", "json").Stdout
		return expect(strings.Contains(status, text), "no %q in %s", text, z.zeroctl("status").Stdout)
	})
}

// unrestorableTables adds tables that mariadb-backup cannot copy. Status must name them.
func (z *zoo) unrestorableTables() {
	z.sql(1, "SET sql_log_bin = 0", "CREATE TABLE zoo.fararia (n INT) ENGINE=Aria DATA DIRECTORY='"+z.path("db2", "far")+"'")
	z.must(expect(z.zeroctl("backup", "create", group, "--from", z.dbs[1].Addr()).Code != 0, "the backup succeeds"))
	z.reports("cannot copy an Aria table")
	z.sql(1, "SET sql_log_bin = 0", "DROP TABLE zoo.fararia", "INSTALL SONAME 'ha_sphinx'",
		"CREATE TABLE zoo.search (id BIGINT UNSIGNED NOT NULL, weight INT NOT NULL, query VARCHAR(100) NOT NULL, KEY (query)) ENGINE=SPHINX")
	z.fullBackup("--from", z.dbs[1].Addr())
	z.must(expect(z.zeroctl(z.backupArgs("verify")...).Code == 5, "verify passes"))
	z.reports("does not copy (zoo.search)")
}
