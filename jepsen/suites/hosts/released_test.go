package hosts

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// indexedLogs is the number of binary logs from which an archive has an index.
const indexedLogs = 100

// TestReleasedFleet upgrades a fleet that a release's package and its zeroctl setup have made, and uses all that it has stored.
// The fleet of the last release is upgraded under load. That of an older one is stopped first.
func TestReleasedFleet(t *testing.T) { releasedFleets(t, false) }

func TestMySQLReleasedFleet(t *testing.T) {
	onlyLong(t)
	releasedFleets(t, true)
}

func releasedFleets(t *testing.T, mysql bool) {
	for _, name := range release.Names() {
		if release.HasSetup(name) {
			t.Run(name, func(t *testing.T) { releasedFleet(t, name, mysql) })
		}
	}
}

func releasedFleet(t *testing.T, name string, mysql bool) {
	fleet.OldData(t, name)
	i := &installer{operator: newBareSite(t, mysql, "db1", "db2", "db3", "db4")}
	y := &year{operator: i.operator, hosts: threeServers}
	i.offerRelease(name, threeServers...)
	i.installPackages(i.lab.Hosts()...)
	const version = "zeroctl version | sed -n 1p"
	today := i.on("db4", version)
	if i.on("db1", version) == today {
		t.Fatalf("db1 has today's package, and not that of %s: %s", name, today)
	}
	y.password = i.fillReleased()
	i.readsIndex()
	upgrade := func() {
		if next := filepath.Join(sharedMount, packageFile); name == release.Newest() {
			y.upgradeTo(next)
		} else {
			y.upgradeStopped(next)
		}
		i.prints("db1", version, today)
		// The servers start with the release's option files, and the daemons with nothing but their directories.
		y.siteShutdown()
	}
	if release.HasSites(name) {
		inForce := y.storeOnCall()
		i.keepsStored(func() { y.amidRotation(upgrade) })
		inForce()
	} else {
		i.keepsStored(upgrade)
	}

	// A new host gets the passwords and the backups' key from the secrets that the release has sealed.
	i.run("db1", "zeroctl invite")
	i.run("db4", joinFirst)
	y.hosts = i.lab.Hosts()
	const markers = "CHECKSUM TABLE zero_markers.u_app"
	marked := i.sql(i.primary(), markers)
	y.during("a switchover to the new host", cost{}, func() { y.switchTo("db4") })
	if i.sql("db4", markers) == marked {
		t.Error("today's proxies write no markers into the release's table")
	}
	i.on("db4", "zeroctl backup verify orders; zeroctl backup restore orders --table shop.kept >kept.sql; grep 'after the full backup' kept.sql")
	if !release.HasSites(name) { // later releases install with TLS to the servers
		y.linkEncrypted(false)
		i.on("db1", "zeroctl group encrypt orders --yes")
	}
	y.linkEncrypted(true)
	if *long || release.HasSites(name) {
		i.raisesEdition(y, release.HasSites(name))
	}
	if *long { // the release's settings bind the daemons to the address
		y.moves("a host of the release boots with another address", "db4", func() {
			y.must(y.lab.Readdress(y.ctx, "db3", y.lab.Spare(1)))
			y.must(y.lab.Reboot(y.ctx, "db3"))
			y.move("db3", y.lab.Spare(1))
		})
	}
	y.whole(y.hosts...)
}

// upgradeStopped stops zero's daemons on every host, installs a package, and starts them again. The servers keep running.
func (y *year) upgradeStopped(next string) {
	y.everywhere("systemctl stop zerokeeper") // first, so that no failover begins
	y.everywhere("systemctl stop zeroproxy zeroagent")
	y.everywhere("apt-get install --yes " + next)
	y.everywhere("systemctl start --no-block zerokeeper zeroproxy zeroagent")
	y.settled()
}

// keepsStored requires the same configuration, users and secrets after an event. The secrets of a rotation may differ, and
// today's keepers add the RSA key that MySQL's servers share.
func (i *installer) keepsStored(event func()) {
	const stored = "zeroctl config show; zeroctl secret list | cut -d' ' -f1 | grep -v ^rotation; zeroctl user list | cut -d' ' -f1"
	const sharedKey = "orders" + api.PasswordKeySuffix + "\n"
	before := i.on("db2", stored)
	event()
	after := i.on("db2", stored)
	if !strings.Contains(before, sharedKey) {
		after = strings.Replace(after, sharedKey, "", 1)
	}
	if after != before {
		i.Errorf("the release had stored\n%s\nand now there is\n%s", before, after)
	}
}

// raisesEdition gives the used fleet the newest defaults under load, on the release's servers and on the new one.
func (i *installer) raisesEdition(y *year, admitsAccounts bool) {
	i.sql(i.primary(), "CREATE USER legacy IDENTIFIED BY 'x'; GRANT ALL ON shop.* TO legacy")
	legacy := i.spell("mariadb -h db2 -P 6033 -u legacy -px shop -e ")
	keyed := i.spell(`mariadb -Ne "SHOW PROCEDURE STATUS" | grep zero_keyed`)
	if admitsAccounts {
		i.comesToPass("db3", legacy+"'DO 1'")
	} else {
		i.on("db3", "! "+legacy+"'DO 1'")
	}
	y.during("the edition is raised", cost{}, func() {
		i.Log(i.on("db1", "zeroctl config edition --raise --allow delete-data,admit-accounts --yes"))
		i.comesToPass("db3", legacy+"'CREATE TRIGGER noted BEFORE INSERT ON kept FOR EACH ROW SET NEW.note = 1'")
		y.switchTo("db1")
		i.on("db3", legacy+"'DROP TRIGGER noted'")
		y.switchTo("db4")
	})
	i.comesToPass("db2", keyed)
	i.comesToPass("db3", strings.Replace(legacy, "6033", "6034", 1)+"'SELECT @@read_only' | grep -x 1")
}

// offerRelease gives hosts a release's package in the place of today's.
func (o *operator) offerRelease(name string, hosts ...string) {
	deb, err := os.ReadFile(filepath.Join(release.Dir(cmp.Or(os.Getenv("ZERO_BIN"), "../../../bin"), name), "zero.deb"))
	if err != nil {
		testkit.Missing(o.T, "the package of make released-packages", err)
	}
	o.must(os.WriteFile(o.lab.path(sharedMount, "released.deb"), deb, 0o644))
	for _, host := range hosts {
		o.on(host, "ln -sf "+sharedMount+"/released.deb "+packageFile)
	}
}

// fillReleased installs a fleet with carried secrets, markers, a backup policy and an encrypted, indexed archive.
// It returns the application's generated password.
func (i *installer) fillReleased() string {
	i.run("db1", "zeroctl setup --group orders --yes")
	i.must(i.lab.Type(i.ctx, []*Block{{Section: "join", Hosts: []string{"db2", "db3"}, Script: i.spell(joinFirst)}}))
	password := printedPassword.FindStringSubmatch(i.on("db2", "zeroctl user add app --database shop --replay"))
	if password == nil {
		i.Fatal("zeroctl user add has printed no password")
	}
	i.sql("db1", "CREATE TABLE shop.kept (id SERIAL, note TEXT);"+strings.Repeat("INSERT INTO shop.kept VALUES (); FLUSH BINARY LOGS;", indexedLogs))
	i.on("db2", "zeroctl backup enable orders --key-file backup.key --storage "+storageMount)
	i.sql("db1", "INSERT INTO shop.kept (note) VALUES ('after the full backup')")
	i.comesToPass("db1", "ls "+storageMount+"/orders/index/*/*.gz")
	i.green()
	return password[1]
}

// countedStore counts the objects that are read.
type countedStore struct {
	store.Store
	reads atomic.Int64
}

func (s *countedStore) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	s.reads.Add(1)
	return s.Store.Get(ctx, key)
}

// readsIndex requires today's code to use the release's index. No command shows that, because a reader that cannot use the
// index reads every manifest instead.
func (o *operator) readsIndex() {
	dir, err := store.Open(store.Config{Location: o.lab.path(storageMount)})
	o.must(err)
	defer dir.Close()
	counted := &countedStore{Store: dir}
	segments, err := backup.Archive{Store: counted, Group: "orders"}.Overview(o.ctx, backup.Reading{})
	o.must(err)
	if reads := counted.reads.Load(); len(segments) < indexedLogs || reads >= indexedLogs {
		o.Errorf("reading %d segments took %d objects, so the index was not used", len(segments), reads)
	}
}
