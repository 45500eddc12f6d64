package hosts

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

func (o *operator) comesToPass(host, script string) {
	o.Helper()
	o.eventually(2*greenWithin, script, func(ctx context.Context) error {
		_, err := o.lab.Run(ctx, host, script)
		return err
	})
}

// TestBackupPolicy turns on the backups of hosts that setup has made, and lets a host join whose volume is not mounted.
func TestBackupPolicy(t *testing.T) {
	fleet.Variant(t, "backups.TestPolicy")
	i := newInstaller(t, false, threeServers...)
	i.run("db1", "zeroctl setup --group orders --yes")
	i.run("db2", joinFirst)
	i.on("db2", addApp)
	i.changesNothing("db2", "zeroctl backup enable orders --storage /missing", 4, "does not exist")
	i.changesNothing("db2", "zeroctl backup enable orders --storage /srv", 4, "/srv is not shared")
	i.on("db2", "mv /usr/bin/mbstream /opt")
	i.changesNothing("db2", "zeroctl backup enable orders --storage "+storageMount, 4, "db2: mbstream")
	i.on("db2", "mv /opt/mbstream /usr/bin")
	i.follow("backup/setup.md", "Setup")

	i.on("db3", "mount -t tmpfs none "+storageMount)
	i.run("db3", joinFirst)
	i.comesToPass("db1", "(zeroctl status -o json || true) | grep '10.0.0.23:3306.*is not shared'")
	i.on("db3", "test ! -e "+storageMount+"/orders/owner.json; umount "+storageMount)
	i.green()
	i.comesToPass("db3", "zeroctl status | grep 'orders: has automatic failover, lossless, second proxy, spare keeper, archive, full backup, restore test'")
	i.on("db3", "test -s /var/lib/zero/agent/backup-policy.json; zeroctl backup verify orders; zeroctl backup list")
	i.on("db3", "systemctl stop zerokeeper")
	i.comesToPass("db1", "(zeroctl status || true) | grep -F 'spare keeper (1 is down)'")
}

// TestLostSiteWithPolicy keeps only the encrypted repository, its key and the join file.
func TestLostSiteWithPolicy(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, "db1")
	i.run("db1", "zeroctl setup --group orders --yes")
	i.on("db1", addApp)
	i.sql("db1", "CREATE TABLE shop.kept (id INT PRIMARY KEY); INSERT INTO shop.kept VALUES (7)")
	i.on("db1", "zeroctl backup enable orders --key-file /mnt/shared/backup.key --storage "+storageMount+"; cp /etc/zero/zerokeeper.join /mnt/shared")
	i.comesToPass("db1", "zeroctl backup fetch orders --force --snapshot keepers.snap")

	i.must(i.lab.Wipe(i.ctx, "db1"))
	i.installPackages("db1")
	blocks, err := page(t, "backup/disaster-recovery.md").Section("A lost site")
	i.must(err)
	i.run("db1", "cp /mnt/shared/zerokeeper.join .; export ZERO_BACKUP_IDENTITY_REF='${file:/mnt/shared/backup.key}'\n"+blocks[0].Script)
	i.answers("db1", "SELECT id FROM shop.kept", "7")
	i.changesNothing("db1", "zeroctl backup enable orders", 4, "zeroctl backup adopt")
	i.follow("backup/disaster-recovery.md", "Resume the backups")
	i.comesToPass("db1", `tasks=$(zeroctl backup status orders); [[ $tasks != *running* ]]`) // the snapshot may date from the first backup
	i.on("db1", "zeroctl backup create orders; zeroctl backup verify orders")
}

// TestPolicyServesConsoleAndRewind uses an encrypted repository that no flag names, and that the agents did not know at their start.
func TestPolicyServesConsoleAndRewind(t *testing.T) {
	onlyLong(t)
	i := newInstaller(t, false, "db1", "db2")
	i.run("db1", "zeroctl setup --group orders --yes")
	i.run("db2", joinFirst)
	i.on("db2", addApp+"\nsystemd-run zeroctl console")
	shows := func(path, text string) {
		i.comesToPass("db2", `exec 3<>/dev/tcp/127.0.0.1/7400; printf 'GET `+path+` HTTP/1.0\r\nHost: 127.0.0.1:7400\r\n\r\n' >&3; grep '`+text+`' <&3`)
	}
	shows("/backups", "zeroctl backup enable")
	i.on("db2", "zeroctl backup enable orders --key-file backup.key --storage "+storageMount)
	i.sql("db1", "CREATE TABLE shop.kept (id INT PRIMARY KEY); INSERT INTO shop.kept VALUES (7); DROP TABLE shop.kept")
	drop := strings.TrimSpace(i.sql("db1", "SELECT @@gtid_binlog_pos"))
	shows("/backups", "1 full backup")
	shows("/group?name=orders", "It has .*archive, full backup")
	i.on("db2", "zeroctl backup rewind orders --yes --before-gtid "+drop)
	i.answers("db2", "SELECT id FROM shop.kept", "7")
}
