package hosts

import "strings"

// firstPages types what the other scenes leave of the manual's first ten pages.
func (y *year) firstPages() {
	y.finds(y.types("start/application.md", "Connect"), y.primary())
	all := strings.NewReplacer("proxy top", "proxy top --limit 200") // earlier scenes have left more than 20 slower statements
	y.finds(y.typesWith(all, "troubleshooting.md", "Queries are slow"), "@@hostname")
	y.types("troubleshooting.md", "The primary is down", "Reporting a bug")
	y.on("db2", "tar tf outage.tar.gz | grep status; rm outage.tar.gz")
	former := y.password
	y.types("start/application.md", "Change its password", "Connect")
	y.refusesWith(y.serverName()+" -h db2 -P 6033 -uapp -p'"+former+"' -e 'DO 1'", "1045")

	y.types("backup/setup.md", "Setup")
	y.tableNight()
	y.types("backup/setup.md", "Checking the backups")
	if *long {
		y.types("backup/setup.md", "Encrypt the backups")
		y.types("backup/storage.md", "Verify a part", "Restore tests")
		y.types("backup/pitr.md", "Restore a data directory")
		y.on("db2", "test -s /srv/restored/shop/writes.ibd; rm -r /srv/restored")
		y.typesWith(strings.NewReplacer("db3", y.other(y.primary())), "troubleshooting.md", "A replica is broken")
	}
	y.on("db2", "zeroctl backup disable orders")
}

// otherGuides types the commands of the further guides that have no scene of their own.
func (y *year) otherGuides() {
	if !*long {
		return
	}
	y.shows("zeroctl switchover orders --dry-run")
	former := y.primary()
	y.finds(y.types("ha/switchover.md", "Switchover"), "moved from "+former)
	y.green()
	y.types("ha/failover.md", "Pausing automatic failover")
	y.finds(y.types("operate/security.md", "Audit log"), "GroupMaintenance")
	y.on("db2", "zeroctl group verify orders --follow || true") // an earlier scene's crash may have started one
	y.types("ha/verify.md", "Comparing rows")
	y.rotates(func() { y.types("operate/secrets.md", "Secrets", "Changing zero's own passwords") })

	y.types("operate/upgrades.md", "Reloading a proxy")
	y.types("operate/monitoring.md", "Queries and sessions", "The slow log")
	y.on("db2", y.serverName()+" -h db2 -P 6033 -uapp -p'"+y.password+"' -e 'DO SLEEP(2)'")
	y.shows("ssh db2 grep -i sleep /var/log/zeroproxy/slow.log")

	y.types("proxy/replay.md", "Replay of transactions")
	y.on("db2", `zeroctl config show >before.yaml; grep 'replay: true' before.yaml
		EDITOR="sed -i -e 's/^  - name: .*orders.*/&\n    pool: true\n    read: db1, db2@3, db3/' -e 's/^  - name: .*app.*/&\n    read_split: true/'" zeroctl config edit --yes
		timeout 60 sh -c "until zeroctl group reads orders | grep -E 'db2 +3'; do sleep 0.2; done" # the proxies report with a later heartbeat
		zeroctl config rollback; zeroctl user replay app --off; rm before.yaml`)
	y.types("operate/schema-changes.md", "Schema changes")
	y.types("proxy/change-feeds.md", "Change feeds (CDC)")
	y.on("db2", "for user in migrate cdc; do zeroctl user remove $user --drop-account --yes; done")
	y.typesWith(strings.NewReplacer("10.0.2.5", y.lab.Addr("db3")), "extras/zabbix.md", "Zabbix proxies", "Zabbix agents and senders", "Access and TLS")
	y.on("db2", "for host in db1 app1; do zeroctl monitor host remove $host; done; for proxy in dc1 dmz; do zeroctl monitor proxy remove $proxy; done")
}
