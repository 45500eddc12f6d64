package hosts

// mysqlMount is where a host has the directory of a MySQL server, if this machine has one.
const mysqlMount = "/mnt/mysql"

// mysqlClient imitates a package that replaces MariaDB's client and its settings.
const mysqlClient = `for program in mysql mysqlbinlog mysqldump; do ln -sf ` + mysqlMount + `/bin/$program /usr/bin/; done
	rm -rf /etc/mysql; mkdir -p /etc/mysql/mysql.conf.d
	printf '[client]\nsocket = /run/mysqld/mysqld.sock\n!includedir /etc/mysql/mysql.conf.d/\n' >/etc/mysql/my.cnf
`

// mysqlServer imitates the layout of Oracle's package, with small buffers. The server's build may lack systemd's notification,
// so the unit waits for a login. Each host deletes its copy of auto.cnf, and so gets a server_uuid of its own.
const mysqlServer = mysqlClient + `ln -sf ` + mysqlMount + `/bin/mysqld /usr/sbin/
	cat >/etc/mysql/mysql.conf.d/mysqld.cnf <<END
[mysqld]
basedir = ` + mysqlMount + `
datadir = /var/lib/mysql
socket = /run/mysqld/mysqld.sock
pid-file = /run/mysqld/mysqld.pid
bind-address = 127.0.0.1
loose_mysqlx = 0
innodb_buffer_pool_size = 32M
innodb_redo_log_capacity = 16M
END
	rm -f /usr/lib/systemd/system/mysql.service
	cat >/usr/lib/systemd/system/mysql.service <<END
[Service]
Type=simple
User=mysql
RuntimeDirectory=mysqld
PermissionsStartOnly=true
ExecStart=` + mysqlMount + `/bin/mysqld
ExecStartPost=/usr/bin/timeout 80 sh -c "until mysql -e 'DO 0' 2>/dev/null; do sleep 0.2; done"
Restart=on-failure
RestartPreventExitStatus=1
END
	chown mysql: /var/lib/mysql
	exec 9>` + packageDir + `/lock; flock 9
	[ -e ` + packageDir + `/mysql8 ] || {
		` + mysqlMount + `/bin/mysqld --initialize-insecure --user=mysql --skip-log-bin --innodb-flush-log-at-trx-commit=0
		cp -a /var/lib/mysql ` + packageDir + `/mysql8.part; mv ` + packageDir + `/mysql8.part ` + packageDir + `/mysql8
	}
	exec 9>&-
	cp -a ` + packageDir + `/mysql8/. /var/lib/mysql/; rm /var/lib/mysql/auto.cnf
	systemctl enable --now mysql`
