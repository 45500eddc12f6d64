package hosts

import "testing"

func TestLockout(t *testing.T)      { lockout(t, false) }
func TestMySQLLockout(t *testing.T) { lockout(t, true) }

// lockout loads and activates the accounts of a server whose root has another password, and types the manual's repair.
func lockout(t *testing.T, mysql bool) {
	onlyLong(t)
	i := newInstaller(t, mysql, threeServers...)
	i.run("db1", "mysqldump --loose-set-gtid-purged=OFF --ignore-table=mysql.{gtid_slave_pos,slave_worker_info} --databases mysql >old.sql")
	i.run("db1", "zeroctl setup --group orders --yes")
	i.run("db2", joinFirst)
	i.run("db3", joinFirst)
	i.on("db1", addApp)
	i.write("db1:6033")
	i.green()

	i.run("db1", "mariadb <old.sql")
	i.names("zeroctl repair accounts orders")
	i.changesNothing("db1", "zeroctl repair lockout --yes", 3, "zeroctl repair accounts orders")
	password := "BY 'old'"
	if mysql {
		password = "WITH caching_sha2_password BY 'old'"
	}
	i.sql("db1", "ALTER USER root@localhost IDENTIFIED "+password+"; FLUSH PRIVILEGES")
	i.names("zeroctl repair lockout")
	i.follow("start/migrating.md", "After the lock-out")
	i.green()
	i.write("db2:6033")
	i.whole(threeServers...)
}
