package hosts

import (
	"fmt"
	"regexp"
	"strings"
)

// finds wants each pattern in a command's text.
func (y *year) finds(text string, patterns ...string) {
	y.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			y.Errorf("no %s in:\n%s", pattern, text)
		}
	}
}

// serversByName bars a replica by name in an editor, pushes an older file, and reads a switch.
func (y *year) serversByName() {
	primary := y.primary()
	replica := y.other(primary)
	address := y.lab.Addr(replica) + ":3306"
	never := func(name string) string {
		return `export EDITOR="sed -i 's/^host_groups:/switch:\n  never: ` + name + `\n&/'"; `
	}
	y.on(primary, "zeroctl config show >saved.yaml")
	y.finds(y.on(primary, never("db9")+"zeroctl config edit --yes 2>&1 && exit 1; grep db9 /tmp/zero-*.yaml; rm /tmp/zero-*.yaml"), "one of db1, db2, db3", "kept in")
	onTerminal := strings.NewReplacer("zeroctl config edit", never(replica)+"echo y | script -qec 'zeroctl config edit' /dev/null")
	y.finds(y.typesWith(onTerminal, "operate/settings.md", "zero's own settings"), `\+ +never: `+address, `\[y/N\]`, "is live")
	y.finds(y.on(primary, "zeroctl group show orders"), "never.* "+replica)
	y.finds(y.on(primary, "zeroctl config push saved.yaml 2>&1 && exit 1; [ $? = 4 ]"), "undoes version .*config edit")
	y.on(primary, "zeroctl config push saved.yaml --yes")

	y.shows("zeroctl switchover orders --dry-run --to " + replica)
	y.typesWith(strings.NewReplacer("db2", replica), "operate/maintenance.md", "Move the primary")
	y.green()
	y.finds(y.on(primary, "zeroctl switch list"), primary+" .*"+replica)
	y.finds(y.on(primary, "zeroctl switch list -o json"), address)
	y.finds(y.on(primary, "zeroctl __complete group hands-off orders ''"), "(?m)^"+replica+`\s`)
	y.typesWith(strings.NewReplacer("db3", primary), "operate/maintenance.md", "Work on a replica")
	y.finds(y.on(primary, "zeroctl events --request GroupHandsOff --subject "+primary), "="+primary)
	if !*long {
		return
	}
	y.green()
	y.on(primary, "systemctl kill --signal STOP zeroagent")
	y.names("server " + primary + " of host group orders")
	y.on(replica, never(primary)+"zeroctl config edit --yes; zeroctl config rollback")
	y.on(primary, "systemctl kill --signal CONT zeroagent")

	y.on(replica, `echo old-secret | zeroctl user add rotated --database shop --password-stdin; zeroctl config show >saved.yaml
		echo new-secret | zeroctl user password rotated --password-stdin; zeroctl user password rotated --finish
		sed -i 's/^host_groups:/switch:\n  hung_after: 7s\n&/' saved.yaml`)
	y.finds(y.on(replica, "zeroctl config push saved.yaml 2>&1 && exit 1; [ $? = 4 ]"), "undoes version .*user password")
	y.on(replica, y.serverName()+" -h db1 -P 6033 -urotated -pnew-secret -e 'DO 1'; zeroctl user remove rotated --drop-account --yes")
}

// lockQueues has an ALTER and three updates wait behind a proxy's client, and a replica's applier behind a local session.
// The commands that status prints must end both queues.
func (y *year) lockQueues() {
	primary := y.primary()
	replica := y.other(primary)
	app := fmt.Sprintf("%s -h %s -P 6033 -uapp -p'%s' shop", y.serverName(), primary, y.password)
	local := y.serverName() + " shop"
	start := func(unit, client, statements string) {
		y.on(replica, fmt.Sprintf("cat >/tmp/%s <<'END'\n%s\nEND\nsystemd-run --collect --unit lock-%[1]s sh -c \"tail -f /tmp/%[1]s | %[3]s -n >/tmp/%[1]s.out\"", unit, statements, client))
	}
	answered := func(unit string) {
		y.on(replica, "timeout 30 sh -c 'until [ -s /tmp/"+unit+".out ]; do sleep 0.05; done'")
	}
	const stock = "`<b>stock`"
	y.on(replica, app+" -e 'CREATE TABLE "+stock+" (n INT PRIMARY KEY); CREATE TABLE report (n INT PRIMARY KEY)'")
	y.on(replica, "timeout 30 sh -c 'until "+local+` -e "SELECT * FROM report"; do sleep 0.05; done'`)
	start("local", local, "BEGIN; SELECT COUNT(*) FROM report LOCK IN SHARE MODE;")
	start("harmless", app, "BEGIN; SELECT COUNT(*) FROM report;")
	start("holder", app, "BEGIN; SELECT COUNT(*) FROM "+stock+" WHERE n = 47114711;")
	answered("local")
	answered("holder")
	y.on(replica, app+" -e 'INSERT INTO report VALUES (1)'")
	start("alter", app, "ALTER TABLE "+stock+" COMMENT 'deploy';")
	y.shows("zeroctl proxy sessions | grep 'waits for'")
	for i := range 3 {
		start(fmt.Sprint("update", i), app, "UPDATE "+stock+" SET n = 47114711; SELECT 1;")
	}
	y.names("4 sessions wait")
	y.names("replication waits")
	status, sessions := y.on(primary, "zeroctl status || true"), y.on(primary, "zeroctl proxy sessions --active")
	y.Logf("%s\n%s", status, sessions)
	y.finds(status, "server "+primary+` .*metadata lock on "shop.<b>stock", held by session \d+ of "app" from `+y.lab.Addr(replica)+`:\d+ through proxy `+primary+`, idle for \d+s in a transaction`,
		"server "+replica+` .*row lock on "shop.report", held by connection \d+ of "root"`, "# in SQL on "+replica)
	y.finds(sessions, "transaction, blocks 4", `running, waits for \d+ .*update`)
	if strings.Contains(status, "47114711") || strings.Count(status, "sessions kill") != 1 {
		y.Error("the status has a literal, or does not name one session")
	}
	y.on(primary, regexp.MustCompile(`zeroctl proxy sessions kill .*`).FindString(status))
	y.on(replica, local+" -e '"+regexp.MustCompile(`KILL CONNECTION \d+`).FindString(status)+"'")
	answered("update2")
	y.green()
	y.on(replica, "systemctl stop 'lock-*'; "+app+" -e 'DROP TABLE report, "+stock+"'")
}
