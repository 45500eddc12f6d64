package hosts

import (
	"context"
	"fmt"
	"time"
)

// serverName is the name of the server's unit and of its client.
func (o *operator) serverName() string {
	if o.mysql {
		return "mysql"
	}
	return "mariadb"
}

// daemonsCannotStart boots a replica's host whose daemons restart without end, because the host lacks their address.
// Its keeper does not even fail, but hangs in its start.
func (y *year) daemonsCannotStart() {
	y.desk = y.primary()
	host, server := y.other(y.desk), y.serverName()
	y.during("the daemons of "+host+" cannot start", cost{down: []string{host}}, func() {
		y.on(host, `cd /etc/systemd/system; mkdir -p zero{keeper,proxy,agent}.service.d
			printf '[Service]\nEnvironment=ZERO_HTTP=10.0.0.250:7000\n' | tee zero{proxy,agent}.service.d/broken.conf
			printf '[Service]\nExecStartPre=/bin/sleep infinity\n' >zerokeeper.service.d/broken.conf`)
		y.must(y.lab.Reboot(y.ctx, host))
		y.eventually(2*time.Minute, "the server's start", func(ctx context.Context) error {
			_, err := y.lab.Run(ctx, host, "systemctl is-active "+server+" || { systemctl list-jobs; exit 1; }")
			return err
		})
		y.prints(host, server+" -Ne 'SELECT @@read_only'", "1")
		y.on(host, "! systemctl is-active zero{keeper,proxy,agent}")
		y.on(host, `rm /etc/systemd/system/zero*.service.d/broken.conf; systemctl daemon-reload
			systemctl stop zero{keeper,proxy,agent}; systemctl start zero{keeper,proxy,agent}`)
	})
	y.stoppedInOrder(host)
}

// stoppedInOrder checks that each unit had ended before the next began to stop, at the host's last shutdown.
func (y *year) stoppedInOrder(host string) {
	y.Helper()
	server := y.serverName()
	y.prints(host, `journalctl --quiet --boot=-1 --output=cat --output-fields=UNIT JOB_TYPE=stop |
		grep -Ex '(`+server+`|zero(agent|proxy|keeper))\.service' | tail -8 | uniq | xargs`,
		server+".service zeroagent.service zeroproxy.service zerokeeper.service")
}

// refusedTruncation kills a MariaDB primary whose binary log ends with a MyISAM write behind an unacknowledged commit.
// systemd does not repeat the start that the server then aborts.
func (y *year) refusedTruncation() {
	if y.mysql {
		return
	}
	host := y.primary()
	y.desk = y.other(host)
	y.on(host, "mariadb -e 'CREATE DATABASE tail; CREATE TABLE tail.a (id INT PRIMARY KEY); CREATE TABLE tail.b (id INT PRIMARY KEY) ENGINE=MyISAM'")
	y.on(host, `sql() { mariadb -Ne "SET sql_log_bin=0; $1"; }
		sql "$(sql "SELECT CONCAT('ALTER USER zero_repl@', QUOTE(Host), ' ACCOUNT LOCK;') FROM mysql.user WHERE User = 'zero_repl'") KILL USER zero_repl"
		log=/var/lib/mysql/$(sql 'SHOW MASTER STATUS' | cut -f1)
		for table in a b; do
			size=$(stat -c %s $log)
			mariadb -e "INSERT INTO tail.$table VALUES (1)" >/dev/null 2>&1 &
			until [ $(stat -c %s $log) != $size ]; do sleep 0.05; done
		done`)
	y.lose(func(host string) { y.on(host, "systemctl kill --signal=KILL mariadb") })
	y.on(y.primary(), "mariadb -e 'DROP TABLE tail.b'")
	y.green()
	for unit, text := range map[string]string{"mariadb": "Cannot truncate the binary log", "zeroagent": "errant transactions"} {
		y.on(host, fmt.Sprintf("journalctl --quiet --boot --unit=%s --grep=%q", unit, text))
	}
	y.prints(host, "mariadb -Ne 'SELECT COUNT(*) FROM tail.a'", "0")
}
