package hosts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// ownPasswords rotates zero's passwords under load.
func (y *year) ownPasswords() {
	if *long {
		y.on(y.at(), "zeroctl backup enable orders --storage "+storageMount)
	}
	y.during("a rotation of passwords", cost{brief: true}, func() {
		began := time.Now()
		y.rotates(func() {
			y.Log(y.on(y.at(), `zeroctl secret rotate --wait 1m 2>&1 & rotation=$!
				while kill -0 $rotation 2>/dev/null; do zeroctl status -o json || true; sleep 0.5; done >polls.json
				wait $rotation; ! grep -B3 -A6 '"severity": "critical"' polls.json`))
		})
		for _, c := range y.clients.writing { // unlike a write's wait, a gap has no backlog of a slow machine in it
			y.Log("between two acknowledged writes:", c.since(began))
		}
	})
	y.during("a switchover with the new passwords", cost{}, func() { y.switchTo(y.other(y.primary())) })
	if !*long {
		return
	}
	y.restoresAfterRotation()
	y.failsOverInRotation()
	y.joinsAfterRotation()
}

// rotates checks that the event ends the old passwords, and that the servers and replicas have those of the keepers.
func (y *year) rotates(event func()) {
	y.Helper()
	secrets := func() []string {
		return strings.Fields(y.on(y.at(), "for name in orders.agent orders.replication probe; do zeroctl secret show $name; done"))
	}
	old := secrets()
	event()
	now := secrets()
	client, tls, stored := y.serverName(), "--ssl --skip-ssl-verify-server-cert", "cat /var/lib/mysql/master.info"
	if client == "mysql" {
		tls, stored = "--ssl-mode=REQUIRED", "mysql -e 'SELECT User_password FROM mysql.slave_master_info'"
	}
	script := "grep -qx " + now[0] + " /etc/zero/agent.password"
	for i, user := range []string{"zero_agent", "zero_repl", "zero_probe"} {
		login := fmt.Sprintf("%s %s -e 'DO 1' -u%s -p", client, tls, user)
		script += fmt.Sprintf("\n%[1]s%[2]s\n{ %[1]s%[3]s 2>&1 || true; } | grep 'Access denied'", login, now[i], old[i])
	}
	primary := y.primary()
	y.everywhere(script)
	for _, host := range y.hosts {
		if host != primary {
			y.on(host, stored+" | grep -x "+now[1])
		}
	}
}

// restoresAfterRotation uses a backup that has the former passwords.
func (y *year) restoresAfterRotation() {
	y.green()
	y.on(y.at(), "zeroctl backup drill orders")
	drop := "DROP TABLE shop.rotated; SELECT @@last_gtid"
	if y.serverName() == "mysql" {
		drop = "SET @before = @@global.gtid_executed; DROP TABLE shop.rotated; SELECT GTID_SUBTRACT(@@global.gtid_executed, @before)"
	}
	dropped := y.on(y.primary(), y.serverName()+" -Ne 'CREATE TABLE shop.rotated (id INT PRIMARY KEY); "+drop+"'")
	y.on(y.at(), `timeout 60 sh -c "until zeroctl backup find orders --table shop.rotated --kind drop | grep -q 'DROP TABLE'; do sleep 0.2; done"`)
	y.on(y.at(), "zeroctl backup rewind orders --yes --before-gtid "+strings.TrimSpace(dropped))
	y.on(y.primary(), y.serverName()+" -e 'DROP TABLE shop.rotated'")
	y.green()
	y.on(y.at(), "zeroctl backup disable orders")
}

// failsOverInRotation cuts the primary's power while the keepers take the steps alone.
func (y *year) failsOverInRotation() {
	lost := y.primary()
	y.desk = y.other(lost)
	y.during("a power cut in a rotation", cost{down: []string{lost}, errors: inDoubt, failovers: 1}, func() {
		y.rotates(func() {
			y.on(y.at(), `old=$(cat /etc/zero/agent.password); zeroctl secret rotate --wait 0 || [ $? = 5 ]
				timeout 120 sh -c "while grep -qx $old /etc/zero/agent.password; do sleep 0.02; done"`)
			y.must(y.lab.CutPower(lost))
			y.writing(lost)
			y.on(y.at(), "{ zeroctl secret rotate --wait 15s || [ $? = 5 ]; } | grep 'Waiting for "+lost+"'")
			y.must(y.lab.PowerOn(y.ctx, lost))
			y.on(y.at(), "zeroctl secret rotate --wait 2m")
			if failover := y.switches()[0]; failover.AckPending != nil {
				y.on(y.at(), "zeroctl switch ack "+failover.ID)
			}
			y.settled()
		})
	})
}

// joinsAfterRotation clones servers whose root has a password that only one agent was given, as after an adoption.
func (y *year) joinsAfterRotation() {
	client, told := y.serverName(), y.other(y.primary())
	former := y.on(y.primary(), client+" -Nre 'SHOW CREATE USER root@localhost'")
	identified := "IDENTIFIED BY"
	if client == "mysql" {
		identified = "IDENTIFIED WITH caching_sha2_password BY"
	}
	y.on(y.primary(), client+` -e "ALTER USER root@localhost `+identified+` 'adopted'"`)
	y.on(told, `(umask 077; echo adopted >/etc/zero/root.password)
		echo 'dba-password-ref: ${file:/etc/zero/root.password}' >>/etc/zero/zeroagent.yaml; systemctl restart zeroagent`)
	y.green()
	if !slices.Contains(y.lab.Hosts(), "db4") {
		y.must(y.lab.Add(y.ctx, "db4"))
	} else {
		y.must(y.lab.Wipe(y.ctx, "db4"))
	}
	y.installPackages("db4")
	y.follow("Later hosts")
	y.switchTo("db4")
	y.on("db4", "zeroctl user add cloned --database cloned; zeroctl user remove cloned --yes")
	y.switchTo(told)
	y.green()
	y.on("db4", "zeroctl leave --yes")
	former = strings.Replace(former, "_password' REQUIRE", "_password' BY '' REQUIRE", 1) // MySQL would expire an unnamed password
	// MySQL leaves an empty password out of the binary log, so replicas would expire it too.
	restore := mysql.Unlogged(mysql.Flavor(client), strings.Replace(former, "CREATE", "ALTER", 1))
	y.everywhere(client + " -padopted <<'SQL'\n" + restore + "\nSQL")
	y.switchTo(y.other(told))
	y.on(told, "sed -i /^dba-password-ref/d /etc/zero/zeroagent.yaml; systemctl restart zeroagent")
}
