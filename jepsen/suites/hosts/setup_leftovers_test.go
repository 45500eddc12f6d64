package hosts

import (
	"context"
	"testing"
)

// Two things of an old server must survive its adoption: an event that never ran stays off, and each host's login in debian.cnf works.

const forgottenEvent = `SET GLOBAL event_scheduler = OFF; SET sql_log_bin = 0; CREATE DATABASE old; CREATE TABLE old.t (id INT PRIMARY KEY);
	INSERT INTO old.t VALUES (1); CREATE EVENT old.tidy ON SCHEDULE EVERY 1 SECOND DO DELETE FROM old.t`

// TestLeftovers adopts a replica on which the event is enabled too, and later rebuilds a server.
func TestLeftovers(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, threeServers...)
	i.follow("by-hand/install.md", "New database servers")
	for _, host := range threeServers {
		i.sql(host, forgottenEvent)
		i.packageLogin(host)
	}
	i.run("db1", "zeroctl setup --group orders --yes")
	i.follow("start/adopt.md", "The replicas")
	i.changesNothing("db1", "zeroctl setup --arm --dry-run", 0, "old.tidy", "ALTER EVENT")
	i.armsWithoutEvents()
	i.run("db1", "zeroctl clone start 10.0.0.23:3306 --force")
	i.rotatesLogs(threeServers...)
}

// TestMySQLLeftovers restarts the primary, which turns its scheduler on, and clones it.
func TestMySQLLeftovers(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, true, threeServers...)
	i.sql("db1", forgottenEvent)
	for _, host := range threeServers {
		i.packageLogin(host)
	}
	i.changesNothing("db1", "zeroctl setup --group orders --restart-primary --dry-run", 0, "old.tidy", "ALTER EVENT")
	i.run("db1", "zeroctl setup --group orders --restart-primary --yes")
	i.follow("start/adopt.md", "The replicas")
	i.armsWithoutEvents()
	i.rotatesLogs(threeServers...)
}

func (i *installer) packageLogin(host string) {
	i.sql(host, "SET sql_log_bin = 0; CREATE USER 'debian-sys-maint'@localhost IDENTIFIED BY '"+host+"'; GRANT RELOAD ON *.* TO 'debian-sys-maint'@localhost")
	i.run(host, `printf '[client]\nuser = debian-sys-maint\npassword = `+host+`\nsocket = /var/run/mysqld/mysqld.sock\n' >/etc/mysql/debian.cnf`)
}

func (i *installer) armsWithoutEvents() {
	const rowsAndEvents = "SELECT CONCAT(COUNT(*), ',', (SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS = 'ENABLED')) FROM old.t"
	i.run("db1", "zeroctl setup --arm --yes")
	i.run("db1", "zeroctl switchover orders --to 10.0.0.22:3306")
	for _, host := range threeServers {
		i.answers(host, rowsAndEvents, "1,0")
	}
}

func (i *installer) rotatesLogs(hosts ...string) {
	for _, host := range hosts {
		i.eventually(greenWithin, "logrotate's login and a healthy fleet on "+host, func(ctx context.Context) error {
			_, err := i.lab.Run(ctx, host, i.spell("mariadb --defaults-file=/etc/mysql/debian.cnf -e 'FLUSH LOCAL ERROR LOGS' && zeroctl status"))
			return err
		})
	}
}
