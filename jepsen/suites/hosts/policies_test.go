package hosts

import "testing"

func TestPoliciesAndSlowStarts(t *testing.T)      { policiesAndSlowStarts(t, false) }
func TestMySQLPoliciesAndSlowStarts(t *testing.T) { policiesAndSlowStarts(t, true) }

// policiesAndSlowStarts installs a fleet on servers with a password plugin and a global max_user_connections.
func policiesAndSlowStarts(t *testing.T, mysql bool) {
	onlyLong(t)
	y := &year{hosts: []string{"db1", "db2", "db3"}, page: page(t, "start/install.md")}
	y.operator = newSite(t, mysql, y.hosts...)
	plugin := "INSTALL SONAME 'simple_password_check'"
	if mysql {
		plugin = "INSTALL COMPONENT 'file://component_validate_password'"
	}
	for _, host := range y.hosts {
		y.on(host, `printf '[mysqld]\nmax_user_connections = 10\n' >/etc/mysql/conf.d/site.cnf; mysql -e "SET sql_log_bin = 0; `+plugin+`"`)
	}
	y.follow("A new fleet")
	y.on("db2", "zeroctl user add app --database shop")
	y.green()

	y.on(y.primary(), "mysql -e 'ALTER USER zero_probe WITH MAX_USER_CONNECTIONS 0'") // as an earlier release has made it
	y.on("db2", "zeroctl secret rotate --wait 2m")
	y.slowAndFailedStart(y.other(y.primary()))
	y.allRun(`COUNT(*) FROM mysql.user WHERE User = "zero_probe" AND max_user_connections > 10`, "1")
	if !mysql {
		y.allRun("@@strict_password_validation", "1")
	}
	y.green()
}

func (y *year) slowAndFailedStart(replica string) {
	unit := y.serverName() + ".service"
	slow := "/etc/systemd/system/" + unit + ".d/zz-slow.conf"
	y.on(y.at(), "zeroctl group set orders wait_timeout=4321")
	y.on(replica, `printf '[Service]\nExecStartPre=/bin/sleep 8\n' >`+slow+"; systemctl daemon-reload; systemctl restart "+unit)
	y.on(replica, "rm "+slow+"; systemctl daemon-reload")
	y.green()
	y.allRun("@@global.wait_timeout", "4321")

	y.on(y.at(), "zeroctl group set orders wait_timeout=4322 thread_stack=900T")
	y.on(replica, "systemctl restart "+unit+" || true")
	y.names("did not start with thread_stack=900T")
	y.on(y.at(), "zeroctl group set orders thread_stack=default")
	y.green()
	y.allRun("@@global.wait_timeout", "4322")
}
