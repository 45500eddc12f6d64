package hosts

import "testing"

// ownMySQLProgram gives a host a copy of mysqld that can have capabilities. The loader ignores $ORIGIN for such a program,
// so the server's unit gets a cache of its own with the libraries.
// It copies the running program, because bin/mysqld may be a script.
const ownMySQLProgram = `program=$(readlink /proc/$(pidof mysqld)/exe); cp "$program" /opt; mount --bind /opt/mysqld "$program"
ln -sf "$program" /usr/sbin/mysqld
ldconfig -X -C /opt/ld.so.cache ` + mysqlMount + `/lib
mkdir -p /etc/systemd/system/mysql.service.d
printf '[Service]\nBindReadOnlyPaths=/opt/ld.so.cache:/etc/ld.so.cache\n' >/etc/systemd/system/mysql.service.d/libraries.conf
systemctl daemon-reload`

// TestMySQLFileCapability runs a fleet whose mysqld has cap_sys_nice, as RHEL's package gives it.
func TestMySQLFileCapability(t *testing.T) {
	onlyLong(t)
	y := &year{operator: newSite(t, true, threeServers...), hosts: threeServers}
	y.onEach(y.hosts, ownMySQLProgram+"; setcap cap_sys_nice=ep /opt/mysqld; systemctl restart mysql; getpcaps $(pidof mysqld) | grep cap_sys_nice")
	y.follow("A new fleet")
	y.green()
	const set, enable = "zeroctl group set orders max_connections=432", "zeroctl backup enable orders --storage " + storageMount

	y.onEach(y.hosts, "setcap cap_net_raw=ep /opt/mysqld") // which the agent's unit lacks
	for _, command := range []string{set, enable} {
		y.refusesWith(command, "mysqld is installed, but cannot run: operation not permitted: add the capabilities")
	}

	y.onEach(y.hosts, "setcap cap_sys_nice=ep /opt/mysqld")
	y.on("db2", set)
	y.allRun("@@max_connections", "432")
	t.Log(y.on("db2", enable))
	y.green()
}
