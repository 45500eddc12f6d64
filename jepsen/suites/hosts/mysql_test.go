package hosts

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestMySQLManual follows docs/by-hand/install.md on a MySQL fleet that serves an application, and then loses two primaries and the site.
// With -night=site it loses only the site.
func TestMySQLManual(t *testing.T) {
	if !*long {
		t.Skip("takes minutes: run with -long")
	}
	testkit.NeedMySQL(t)
	ctx := limit(t, 15*time.Minute)
	install, own := page(t, "by-hand/install.md"), page(t, "by-hand/install.md#install-on-mysql")
	l := newLab(t, ctx, "k1", "k2", "k3", "p1", "p2", "db1", "db2", "db3", "ops")
	o := &operator{T: t, ctx: ctx, lab: l, mysql: true}
	typed(t, ctx, l, install, "Package", "Identities", "Keepers", "Passwords")
	typed(t, ctx, l, own, "New database servers on MySQL")
	// The primary has served with semi-sync under its old name, and keeps running.
	for _, host := range []string{"db1", "db2", "db3"} {
		o.on(host, `[ ! -e `+mysqlMount+`/lib/plugin/semisync_master.so ] || mysql -e "SET @was=@@super_read_only, GLOBAL super_read_only=0;
			INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'; SET GLOBAL super_read_only=@was"`)
	}

	o.write("db1")
	began := time.Now()
	typed(t, ctx, l, own, "Accounts and settings on MySQL")
	typed(t, ctx, l, install, "Configuration", "Proxies")
	o.on("ops", "grep -q 'flavor: mysql' shop.yaml; grep -q 'auto_clone: true' shop.yaml; [ $(grep -c '^ *- \"10.0.0.2' shop.yaml) = 3 ]")
	typed(t, ctx, l, own, "Applications on MySQL")
	direct := o.app
	o.write("p1", "p2")
	direct.saw(t, "until it moved to the proxies", began, 0)
	o.drill("the agents come", 0, func() { typed(t, ctx, l, own, "Agents on MySQL") })
	o.drill("a planned switch", 0, func() {
		typed(t, ctx, l, install, "First switchover")
		typed(t, ctx, l, own, "Clean-up on MySQL")
	})
	for _, b := range own.Untyped() {
		t.Errorf("nobody ran the commands of %s", b)
	}
	if *onlyNight == "" {
		o.mysqlDrills()
	}
	o.drill("backups begin", 0, o.beginBackups)
	o.siteNight()
	o.green()
	o.whole("db1", "db2", "db3")
}

func (o *operator) mysqlDrills() {
	o.drill("the accounts' SQL runs again beside the agents", 0, func() {
		for _, host := range []string{"db1", "db2", "db3"} {
			o.on(host, "for i in 1 2 3; do zeroagent init --flavor mysql --print-sql --probe-user '' 2>/dev/null | mysql; done")
		}
	})
	o.drill("kill -9 of the primary's server", inDoubt, func() {
		o.lose(func(primary string) { o.on(primary, "kill -9 $(pidof mysqld)") })
	})
	o.drill("the primary's server shuts down without systemd", inDoubt, func() {
		was := o.primary()
		o.lose(func(primary string) { o.on(primary, "kill $(pidof mysqld)") })
		o.on(was, "systemctl restart mysql")
	})
	o.drill("the primary's service stops", 0, func() {
		was := o.primary()
		o.on(was, "systemctl stop mysql")
		if o.primary() == was {
			o.Errorf("%s has stopped without a switchover", was)
		}
		o.on(was, "systemctl start mysql")
	})
}
