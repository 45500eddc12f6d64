package hosts

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

const joinFirst = "zeroctl join 10.0.0.21 TOKEN --yes"

func TestAdoption(t *testing.T) {
	fleet.Variant(t, "the installation that begins the year")
	adoption(t, false)
}

func TestMySQLAdoption(t *testing.T) {
	onlyLong(t)
	adoption(t, true)
}

// adoption types docs/start/adopt.md while an application writes, meets each kind of bad input on the way, and gives the servers back.
func adoption(t *testing.T, mysql bool) {
	i := newInstaller(t, mysql, threeServers...)
	if mysql {
		i.follow("by-hand/install.md", "New database servers on MySQL")
		i.sql("db1", "SET PERSIST read_only = 0; CREATE USER careful IDENTIFIED BY 'x' REQUIRE SSL")
	} else {
		i.follow("by-hand/install.md", "New database servers")
		for _, host := range []string{"db2", "db3"} {
			i.sql(host, "SET GLOBAL rpl_semi_sync_slave_enabled = 1; STOP SLAVE; START SLAVE")
		}
		i.sql("db1", "SET GLOBAL rpl_semi_sync_master_timeout = 1000000000, GLOBAL rpl_semi_sync_master_enabled = 1")
	}
	i.write("db1")
	began, process := time.Now(), i.run("db1", "systemctl show -p MainPID mariadb")

	i.sql("db1", "CREATE TABLE shop.drift (n INT)")
	i.manyObstacles()
	i.follow("start/adopt.md", "Preflight check")
	i.changesNothing("db2", "zeroctl setup --group orders --yes", 3, "replicates from 10.0.0.21:3306", "primary's host")
	i.changesNothing("db1", "zeroctl setup --group orders --dry-run", 0, "Create host group orders", "--arm")
	i.changesNothing("db1", "zeroctl setup --group orders", 64, "--yes")
	i.follow("start/adopt.md", "The primary")
	i.changesNothing("db1", "zeroctl setup --group orders --yes", 0, "Nothing to do", i.token)
	i.changesNothing("db1", "zeroctl setup --group other --yes", 3, `--group "orders"`)
	i.changesNothing("db1", "zeroctl setup --arm --yes", 3, "no replica")
	i.awaitsNextStep("zeroctl join")
	i.badJoins()
	i.sql("db3", "SET sql_log_bin = 0; INSERT INTO shop.drift VALUES (1)")
	i.follow("start/adopt.md", "The replicas", "The applications")
	i.on("db1", addApp+" --existing")
	i.awaitsNextStep("zeroctl setup --arm")
	i.changesNothing("db2", joinFirst, 0, "Nothing to do")
	i.changesNothing("db2", "zeroctl setup --arm --yes", 3, "host of 10.0.0.21:3306")
	i.changesNothing("db1", "zeroctl setup --arm --dry-run", 0, "without a proxy: app@")
	i.on("db3", `zeroctl group show orders -o json | grep '"autoFailover": false'`)
	i.app.saw(t, "the direct application", began, 0)

	i.write("db1:6033", "db2:6033")
	i.drill("failover is armed", 0, func() {
		i.driftDelaysArming()
		i.follow("start/adopt.md", "Automatic failover")
	})
	i.on("db3", `zeroctl group show orders -o json >group; grep '"autoFailover": true' group; grep '"autoClone": true' group`)
	i.changesNothing("db1", "zeroctl setup --arm --yes", 0, "Nothing to do")
	i.changesNothing("db1", "zeroctl leave --yes", 3, "zeroctl switchover orders")
	i.changesNothing("db1", "zeroctl invite --replace db3 --yes", 3, "still runs")
	if grants := i.sql("db1", "SHOW GRANTS FOR app@'10.0.0.%'"); !strings.Contains(grants, `_checks`) {
		t.Errorf("the adopted user has %s", grants)
	}
	if mysql {
		i.answers("db1", "SELECT COUNT(*) FROM performance_schema.persisted_variables", "0")
		i.replicatesOverTLS(true, threeServers...)
		for _, host := range threeServers {
			i.on(host, "set -- mysql -h "+host+` -ucareful -px -e 'DO 1'
				"$@" --ssl-mode=VERIFY_CA --ssl-ca=/var/lib/mysql/ca.pem; "$@" -P 6033; ! "$@" -P 6033 --ssl-mode=DISABLED`)
		}
	}
	i.whole(threeServers...)

	i.write("db1")
	began = time.Now()
	i.follow("operate/hosts.md", "Leaving")
	i.isPlain("db3", "0")
	i.changesNothing("db3", joinFirst, 4, "zeroctl invite")
	i.run("db2", "zeroctl invite")
	i.changesNothing("db3", joinFirst, 3, "other data", "shop")
	i.on("db2", "zeroctl leave --keep-replicating --yes")
	i.isPlain("db2", "1")
	i.app.saw(t, "the replicas leave", began, 0)
	i.app.Stop()
	i.on("db1", "zeroctl leave --yes")
	i.isPlain("db1", "0")
	i.changesNothing("db1", "zeroctl leave --yes", 0, "Nothing to do")
	i.sql("db1", "CREATE TABLE shop.afterwards (id INT PRIMARY KEY)")
	i.eventually(greenWithin, "a replica that still follows", func(ctx context.Context) error {
		_, err := i.lab.Run(ctx, "db2", i.spell("mariadb -e 'SELECT * FROM shop.afterwards'"))
		return err
	})
	i.answers("db2", "CHECKSUM TABLE shop.writes", i.sql("db1", "CHECKSUM TABLE shop.writes"))
	i.prints("db1", i.spell("systemctl show -p MainPID mariadb"), process)
}

// badJoins must use up nothing of the token, with which both replicas join afterwards.
func (i *installer) badJoins() {
	i.changesNothing("db2", "echo TOKEN | zeroctl join 10.0.0.21 - --dry-run", 0, "Its data stays")
	i.changesNothing("db2", "zeroctl join db1:7001 --token-file <(echo TOKEN) --dry-run", 0, "Its data stays")
	i.changesNothing("db2", "zeroctl join 10.0.0.23 TOKEN --yes", 3, "no keeper answers", "check the address")
	i.changesNothing("db2", "zeroctl join 10.0.0.21:3306 TOKEN --yes", 3, "the token was not sent")
	i.changesNothing("db2", "zeroctl join TOKEN 10.0.0.21 --yes", 3, "first argument")
	i.changesNothing("db2", "zeroctl join 10.0.0.21 "+i.token[:len(i.token)-3]+" --yes", 3, "incomplete")
	i.changesNothing("db2", joinFirst+" --port proxy=3306", 3, "10.0.0.22:3306", "--port proxy=")
	i.changesNothing("db2", joinFirst+" --dba-user nobody", 3, "--dba-password-ref")

	i.sql("db3", "STOP REPLICA")
	i.changesNothing("db3", joinFirst, 3, "does not run")
	i.sql("db3", "SET GLOBAL server_id = 21")
	i.changesNothing("db3", joinFirst, 3, "both have server_id 21")
	write, forget := "", "RESET MASTER"
	if i.mysql {
		executed := strings.TrimSpace(i.sql("db3", "SELECT @@gtid_executed"))
		write, forget = "SET GLOBAL super_read_only = 0; ", "RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = '"+executed+"'"
		if strings.HasPrefix(i.sql("db3", "SELECT VERSION()"), "8.0.") {
			forget = strings.Replace(forget, "BINARY LOGS AND GTIDS", "MASTER", 1)
		}
	}
	i.sql("db3", "SET GLOBAL server_id = 23")
	i.sql("db3", write+"CREATE DATABASE errant")
	i.changesNothing("db3", joinFirst, 3, "errant transactions", "save what you need", "does not run")
	i.changesNothing("db3", "zeroctl setup --dry-run", 3, "errant transactions", "does not run")
	i.sql("db3", "DROP DATABASE errant; "+forget+"; START REPLICA")
}

// TestSingleServer adopts a server with Debian's defaults and data, and clones it under load.
func TestSingleServer(t *testing.T)      { singleServer(t, false) }
func TestMySQLSingleServer(t *testing.T) { singleServer(t, true) }

func singleServer(t *testing.T, mysql bool) {
	onlyLong(t)
	i := newInstaller(t, mysql, threeServers...)
	i.sql("db1", "CREATE DATABASE shop; CREATE USER app IDENTIFIED BY 'app-secret'; GRANT ALL ON shop.* TO app")
	i.changesNothing("db1", "zeroctl setup --group orders --yes", 3, "bind_address", "--restart-primary")
	const tune = "SET GLOBAL sql_mode = '', GLOBAL time_zone = '+02:00', GLOBAL max_connections = 500"
	if mysql {
		i.sql("db1", tune)
		i.run("db1", "zeroctl setup --group orders --restart-primary --yes")
	} else { // its owner restarts it, so it has no TLS
		i.on("db1", `printf '[mysqld]\nbind_address = 0.0.0.0\nlog_bin = own\nlog_slave_updates\ninnodb_buffer_pool_size = 32M\n' >/etc/mysql/mariadb.conf.d/60-own.cnf
			systemctl restart mariadb`)
		i.sql("db1", tune)
		i.follow("start/adopt.md", "The primary")
	}
	i.run("db1", `printf '[mysqld]\ninit_connect = "SET @site = 7"\nlocal_infile = 1\n' >/etc/mysql/conf.d/site.cnf`)
	i.sql("db1", "SET GLOBAL init_connect = 'SET @site = 7', GLOBAL local_infile = 1")
	i.write("db1")
	began := time.Now()
	i.follow("start/adopt.md", "The replicas", "The applications")
	i.app.saw(t, "the direct application", began, 0)
	i.awaitsNextStep("zeroctl setup --arm")
	i.write("db2:6033", "db3:6033")
	i.drill("the clones", 0, func() { i.interrupted("db1", "zeroctl setup --arm --yes") })
	for _, host := range threeServers {
		i.answers(host, "SELECT CONCAT_WS(',', @@sql_mode, @@time_zone, @@max_connections, @@innodb_buffer_pool_size)", ",+02:00,500,33554432")
		i.answers(host, "SELECT CONCAT_WS(',', @@init_connect, @@local_infile + 0)", "SET @site = 7,1")
	}
	if !mysql {
		i.answers("db1", "SELECT @@slave_parallel_threads", "4")
		i.on("db1", "said=$(zeroctl status); ! grep -A3 setting- <<<$said")
		i.drill("TLS begins", 0, func() { i.follow("start/adopt.md", "Encrypted replication") })
	}
	i.replicatesOverTLS(true, threeServers...)
	i.whole(threeServers...)
}

func TestKilledAtEachStep(t *testing.T)      { killedAtEachStep(t, false) }
func TestMySQLKilledAtEachStep(t *testing.T) { killedAtEachStep(t, true) }

func killedAtEachStep(t *testing.T, mysql bool) {
	onlyLong(t)
	i := newInstaller(t, mysql, threeServers...)
	i.interrupted("db1", "zeroctl setup --group orders --yes")
	i.on("db1", addApp)
	i.write("db1:6033")
	i.drill("the fleet grows", 0, func() {
		i.interrupted("db2", joinFirst)
		i.run("db3", joinFirst)
	})
	i.replicatesOverTLS(true, threeServers...)
	i.whole(threeServers...)
	sum := i.sql("db1", "CHECKSUM TABLE shop.writes")
	i.on("db3", "zeroctl switchover orders --to 10.0.0.22:3306")
	i.interrupted("db1", "zeroctl leave --yes")
	i.run("db1", "systemctl restart mariadb")
	i.isPlain("db1", "0")
	i.answers("db1", "CHECKSUM TABLE shop.writes", sum)
	i.prints("db3", "zeroctl trust list | awk '$2 ~ /db1$/ && !/revoked/'; zeroctl member list | grep -c voter", "2")
}

// TestOtherLayouts gives each host one role, and adds and removes a second host group.
func TestOtherLayouts(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, "db2", "db1", "db3", "db4")
	i.run("db2", "zeroctl setup --group orders --roles keeper --yes")
	i.run("db3", "zeroctl join 10.0.0.22 TOKEN --roles proxy --port proxy=7033 --yes")
	i.run("db1", "zeroctl join 10.0.0.22 TOKEN --roles agent --group orders --yes")
	i.eventually(greenWithin, "the proxy", func(ctx context.Context) error {
		_, err := i.lab.Run(ctx, "db3", "zeroctl proxy list | grep 'db3 .* up '")
		return err
	})
	i.on("db3", addApp)
	i.write("db3:7033")
	began := time.Now()
	i.follow("operate/hosts.md", "A second host group")
	i.on("db4", `PASSWORD=secret zeroctl user add invoices --group billing --database bills --password-ref '${env:PASSWORD}'`)
	i.prints("db1", "mariadb -N -h db3 -P 7033 -u invoices -psecret bills -e 'SELECT @@hostname'", "db4")
	i.on("db4", "zeroctl leave --yes")
	i.isPlain("db4", "0")
	i.changesNothing("db2", "zeroctl leave --yes", 3, "last keeper")
	i.changesNothing("db3", "zeroctl leave --yes", 3, "last proxy")
	i.app.saw(t, "a second group comes and goes", began, 0)
	i.whole("db1")
	i.on("db1", "zeroctl leave --local --yes")
	i.isPlain("db1", "1")
}

func TestSetupOfLostSite(t *testing.T)      { setupOfLostSite(t, false) }
func TestMySQLSetupOfLostSite(t *testing.T) { setupOfLostSite(t, true) }

func setupOfLostSite(t *testing.T, mysql bool) {
	onlyLong(t)
	i := newInstaller(t, mysql, "db1", "db2")
	i.run("db1", "zeroctl setup --group orders --yes")
	i.run("db2", joinFirst)
	i.on("db2", addApp)
	i.sql("db1", "CREATE TABLE shop.kept (id INT PRIMARY KEY); INSERT INTO shop.kept VALUES (7)")
	for _, host := range []string{"db2", "db1"} {
		i.on(host, `printf 'backup-storage: `+storageMount+`\nbackup-continuous: true\n' >>/etc/zero/zeroagent.yaml; systemctl restart zeroagent`)
	}
	for _, command := range []string{"create orders", "fetch orders --storage " + storageMount + " --force --snapshot keepers.snap"} {
		i.eventually(greenWithin, "backup "+command, func(ctx context.Context) error {
			_, err := i.lab.Run(ctx, "db1", "zeroctl backup "+command)
			return err
		})
	}
	i.on("db1", "! grep -F -e app-secret -f /etc/zero/agent.password -r keepers.snap /var/lib/zero/keeper")
	offline := i.on("db1", "cat /etc/zero/zerokeeper.join")

	i.must(i.lab.Wipe(i.ctx, "db1", "db2"))
	i.must(i.lab.Add(i.ctx, "db3"))
	i.installPackages(threeServers...)
	i.on("db1", "umask 077; cat >zerokeeper.join <<'END'\n"+offline+"\nEND")
	i.follow("backup/disaster-recovery.md", "A lost site")
	i.write("db2:6033", "db3:6033")
	i.green()
	i.drill("a switchover at the new site", 0, func() { i.on("db3", "zeroctl switchover orders") })
	i.whole(threeServers...)
	i.answers("db3", "SELECT id FROM shop.kept", "7")
}
