package hosts

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const sitesPage, migratingPage = "ha/sites.md", "start/migrating.md"

var (
	farServers        = []string{"far1", "far2", "far3"}
	printedInvitation = regexp.MustCompile(`zeroctl site follow orders (\S+ \S+)`)
)

// TestSites types docs/ha/sites.md while clients write at both sites, with the password that they had at the plain server.
func TestSites(t *testing.T) { playSites(t, false) }

func TestMySQLSites(t *testing.T) { playSites(t, true) }

func playSites(t *testing.T, mysql bool) {
	onlyLong(t)
	y := &year{operator: newSite(t, mysql, slices.Concat(threeServers, farServers, []string{"old"})...)}
	for _, scene := range []struct {
		name string
		play func()
	}{
		{"moving in", y.moveIn},
		{"the second site", y.addSecondSite},
		{"the moves", y.moveThereAndBack},
		{"the lost site", y.loseSite},
		{"the standby's end", y.endStandby},
	} {
		began := time.Now()
		scene.play()
		y.Logf("%s took %.0f s", scene.name, time.Since(began).Seconds())
	}
}

// plainServer gives the host old what a hosted database has: TLS, GTIDs, and the application's account.
func (y *year) plainServer() {
	gtids := ""
	if y.mysql {
		gtids = "gtid_mode=ON enforce_gtid_consistency=ON"
	}
	y.on("old", "echo '"+string(testkit.Issue(y.T, testkit.CertificateConfig{}).PEM())+"' >/etc/mysql/old.pem")
	y.on("old", strings.ReplaceAll(`cd /etc/mysql
		printf '%s\n' '[mysqld]' bind_address=0.0.0.0 server_id=50 log_bin=binlog binlog_format=ROW ssl_cert=$PWD/old.pem ssl_key=$PWD/old.pem `+gtids+` >mariadb.conf.d/old.cnf
		systemctl restart mariadb
		mariadb -e "CREATE DATABASE shop; CREATE USER app IDENTIFIED BY 'app-secret'; GRANT ALL ON shop.* TO app"`, "mariadb", y.serverName()))
}

func (y *year) moveIn() {
	y.plainServer()
	y.follow("A new fleet")
	y.green()
	y.on("db1", "zeroctl user add app --database shop --replay") // with another password, as the chart does
	y.must(y.clients.start(y.operator, "old"))
	y.writing()
	y.Log(y.types(migratingPage, "Migrate by replication"))
	y.green()
	y.must(y.clients.start(y.operator, "old", "db2:6033"))
	y.writing("db2")
	y.Log(y.types(migratingPage, "Cut over"))
	y.writing("old")
	y.green()
	y.must(y.clients.start(y.operator, "db2:6033"))
	y.must(y.lab.CutPower("old"))
}

// addSecondSite lets far3 join only once its fleet is a standby.
func (y *year) addSecondSite() {
	blocks, err := page(y.T, sitesPage).Section("Add a second site")
	y.must(err)
	invitation := ""
	for _, b := range blocks {
		b.Hosts = slices.DeleteFunc(b.Hosts, func(host string) bool { return host == "far3" })
		b.adapt(strings.NewReplacer("10.0.0.21:7001 TOKEN", invitation))
		if found := printedInvitation.FindStringSubmatch(y.typeBlock(b)); found != nil {
			invitation = found[1]
		}
	}
	y.on("far3", y.printed+" --yes")
	y.on("db1", `P=blog-secret zeroctl user add blog --database blog --password-ref '${env:P}'`)
	y.must(y.clients.start(y.operator, "db2:6033", "far2:6033"))
	y.writesOnlyAt("db2", "far2")
	y.shows("mysql -h far2 -P 6033 -u blog -pblog-secret blog -e 'DO 1'")
	y.on("far1", "zeroctl config show >config; grep 'replay: true' config; zeroctl user add app --existing --replay")
	y.finds(y.on("far1", "zeroctl user add other 2>&1 || echo exit $?"), "--existing", "exit 4")
	y.finds(y.on("far1", "echo 'CREATE DATABASE d;' | zeroctl load - 2>&1 || echo exit $?"), "standby", "exit 3")
}

// writesOnlyAt takes a host of each site, and waits until both sites are healthy in these roles.
func (y *year) writesOnlyAt(main, standby string) {
	y.Helper()
	y.writing(standby)
	refused := y.clients.writing[slices.IndexFunc(y.clients.writing, func(c client) bool { return c.host == standby })]
	before, _ := refused.Acknowledged()
	for _, at := range [][2]string{{standby, "standby, read-only"}, {main, "main site"}} {
		y.desk = at[0]
		y.shows("zeroctl status | tee status; grep 'orders: " + at[1] + "; possible loss.*the last' status")
	}
	y.writing(standby)
	if now, _ := refused.Acknowledged(); now != before {
		y.Errorf("the standby has acknowledged %d writes at %s", now-before, standby)
	}
}

func (y *year) moveThereAndBack() {
	y.Log(y.types(sitesPage, "Move there and back"))
	y.writesOnlyAt("far2", "db2")
	y.types(sitesPage, "Failback")
	y.writesOnlyAt("db2", "far2")
	y.sitesAgree()
}

// loseSite loses the main site with a write that the standby lacks.
func (y *year) loseSite() {
	y.must(y.lab.Shape(apart))
	y.on("db1", "mysql -h db1 -P 6033 -u app -papp-secret shop -e 'CREATE TABLE only_here (n INT PRIMARY KEY)'")
	y.must(y.lab.CutPower(threeServers...))
	y.must(y.lab.Cut())
	y.Log(y.types(sitesPage, "Lose a site"))
	y.must(y.clients.start(y.operator, "far2:6033"))
	y.writing()
	y.must(y.lab.PowerOn(y.ctx, threeServers...))
	y.names("site-frozen")
	y.shows("zeroctl site show orders >site; grep 'saved in' site") // the keepers start before the servers
	printed := y.types(sitesPage, "Bring it back")
	y.Log(printed)
	y.finds(printed, "saved in")
	y.must(y.clients.start(y.operator, "db2:6033", "far2:6033"))
	y.writesOnlyAt("far2", "db2")
	y.sitesAgree()
	y.prints("db1", `mysql -Ne "SHOW TABLES FROM shop LIKE 'only_here'"`, "")
}

// apart cuts the link between the sites.
func apart(from, to string) fault.Rule {
	return fault.Rule{Cut: slices.Contains(farServers, from) != slices.Contains(farServers, to)}
}

// sitesAgree compares all six servers with the clients' records, and lets each site compare its rows.
func (y *year) sitesAgree() {
	y.Helper()
	y.clients.stop()
	y.whole(slices.Concat(threeServers, farServers)...)
	for _, host := range []string{"db1", "far1"} {
		y.on(host, "zeroctl group verify orders")
	}
}

// endStandby lets the standby's hosts leave. Its last server must not become a second writable primary.
func (y *year) endStandby() {
	y.desk = "db1"
	last := y.primary()
	for _, host := range threeServers {
		if host != last {
			y.on(host, "zeroctl leave --yes")
		}
	}
	y.on(last, "zeroctl leave --yes")
	(&installer{operator: y.operator}).answers(last, `SELECT @@read_only + 0, COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user'`, "1\t0")
	y.desk = "far1"
	y.on("far1", "zeroctl site forget orders --yes; zeroctl user list >users; ! grep zero_site users")
	y.green()
}
