package main

import (
	"context"
	"fmt"
	"time"
)

const (
	replaceHost = "replace-host"
	upgrade     = "upgrade"
)

// commands lists what an operator does in a life. A change of it changes what each seed draws.
var commands = []*kind{
	{name: "switchover", command: &command{takes: time.Second, moves: true, play: (*job).switchOver}},
	{name: "reboot", targets: anyHost, command: &command{takes: 10 * time.Second, reboots: true, moves: true, play: (*job).reboot}},
	{name: "shutdown", wholeSite: true, command: &command{takes: 15 * time.Second, reboots: true, play: (*job).shutDownSite}},
	{name: "patch", targets: anyServer, command: &command{takes: 10 * time.Second, moves: true, play: (*job).patch}},
	{name: "rolling-restart", needsThree: true, command: &command{takes: 20 * time.Second, moves: true, play: (*job).restartInTurn}},
	{name: upgrade, command: &command{takes: 25 * time.Second, play: (*job).upgrade}},
	{name: "hands-off", needsThree: true, command: &command{takes: 5 * time.Second, play: (*job).workOnReplica}},
	{name: "clone", needsThree: true, command: &command{takes: 10 * time.Second, play: (*job).clone}},
	{name: replaceHost, targets: anyServer, needsThree: true, command: &command{takes: 40 * time.Second, loses: true, play: (*job).replaceHost}},
	{name: "later-host", command: &command{takes: 35 * time.Second, play: (*job).addAndRemoveHost}},
	{name: "set", command: &command{takes: time.Second, play: (*job).changeSetting}},
	{name: "config", command: &command{takes: time.Second, play: (*job).editConfiguration}},
	{name: "user-add", command: &command{takes: time.Second, play: (*job).addUser}},
	{name: "create-user", command: &command{takes: 200 * time.Millisecond, play: (*job).createAccount}},
	{name: "password", command: &command{takes: 2 * time.Second, play: (*job).changePassword}},
	{name: "user-remove", command: &command{takes: 2 * time.Second, play: (*job).removeUser}},
	{name: "event", command: &command{takes: 100 * time.Millisecond, play: (*job).toggleEvent}},
	{name: "backup", command: &command{takes: 6 * time.Second, play: (*job).backUp}},
	{name: "restore-table", command: &command{takes: 15 * time.Second, play: (*job).bringTableBack}},
	{name: "load", command: &command{takes: 2 * time.Second, play: (*job).loadDump}},
	{name: "inquire", command: &command{takes: 3 * time.Second, play: (*job).inquire}},
	{name: "unlogged-load", needsThree: true, command: &command{undisturbed: true, loses: true, play: (*job).loadUnlogged}},
	{name: "root-on-replica", command: &command{takes: 200 * time.Millisecond, play: (*job).writeOnReplica}},
	{name: "memory-table", command: &command{takes: 15 * time.Second, play: (*job).useMemoryTable}},
	{name: "scheduler-off", command: &command{undisturbed: true, moves: true, play: (*job).stopScheduler}},
}

func (j *job) switchOver(ctx context.Context) error {
	return j.atDesk("zeroctl switchover orders --reason 'new disks'")(ctx)
}

func (j *job) changeSetting(ctx context.Context) error {
	return j.set(ctx, "innodb_lock_wait_timeout", 60+j.number)
}

// restartInTurn changes a setting that only a restart applies.
func (j *job) restartInTurn(ctx context.Context) error {
	return j.set(ctx, "innodb_ft_min_token_size", 4+j.number%10, j.asWritten(j.desk, maintenancePage, "Rolling restart", 0))
}

func (j *job) set(ctx context.Context, name string, value int, then ...func(context.Context) error) error {
	return choose(j.chosen.settings, name, value, func() error {
		if err := j.atDesk("zeroctl group set orders %s=%d", name, value)(ctx); err != nil {
			return err
		}
		return inOrder(ctx, then...)
	})
}

func (j *job) editConfiguration(ctx context.Context) error {
	value := 2000 + j.number
	return choose(j.chosen.keys, "max_conn", value, func() error {
		return j.atDesk("%s", editScript(setInGroup("max_conn", fmt.Sprint(value))))(ctx)
	})
}

// clerk is the name of the step's account, and the beginning of its passwords.
func (j *job) clerk() string { return fmt.Sprint("clerk", j.number) }

func (j *job) addUser(ctx context.Context) error {
	return choose(j.chosen.logins, login{j.clerk(), j.clerk() + "-first"}, true, func() error {
		return j.atDesk("echo %[1]s-first | zeroctl user add %[1]s --database shop --password-stdin", j.clerk())(ctx)
	})
}

func (j *job) createAccount(ctx context.Context) error {
	create := fmt.Sprintf("CREATE USER IF NOT EXISTS %[1]s IDENTIFIED BY '%[1]s-first'; GRANT SELECT ON shop.* TO %[1]s", j.clerk())
	return choose(j.chosen.logins, login{j.clerk(), j.clerk() + "-first"}, true, func() error {
		return j.onPrimary(create)(ctx)
	})
}

func (j *job) changePassword(ctx context.Context) error {
	return j.endLogin(ctx, func() error {
		return choose(j.chosen.logins, login{j.clerk(), j.clerk() + "-second"}, true, func() error {
			return inOrder(ctx,
				j.atDesk("echo %[1]s-second | zeroctl user password %[1]s --password-stdin", j.clerk()),
				j.atDesk("zeroctl user password %s --finish", j.clerk()))
		})
	})
}

func (j *job) removeUser(ctx context.Context) error {
	return j.endLogin(ctx, func() error { return j.atDesk("zeroctl user remove %s --drop-account --yes", j.clerk())(ctx) })
}

// endLogin adds a user, whose first password must not work after the change.
func (j *job) endLogin(ctx context.Context, change func() error) error {
	if err := j.addUser(ctx); err != nil {
		return err
	}
	return choose(j.chosen.logins, login{j.clerk(), j.clerk() + "-first"}, false, change)
}

func (j *job) toggleEvent(ctx context.Context) error {
	enable, verb := !j.chosen.events[tickEvent], "DISABLE"
	if enable {
		verb = "ENABLE"
	}
	return choose(j.chosen.events, tickEvent, enable, func() error { return j.asApp("ALTER EVENT " + tickEvent + " " + verb)(ctx) })
}

func (j *job) backUp(ctx context.Context) error {
	return inOrder(ctx, j.atDesk("zeroctl backup create orders"), j.atDesk("zeroctl backup verify orders --max-age 5m"))
}

// findScript prints the GTID of a table's creation or drop, once the archive has it.
func findScript(table, kind string) string {
	return fmt.Sprintf(`for try in {1..30}; do
			zeroctl backup find orders --since 1h --table shop.%s --kind %s | awk '$3 == "%[2]s" { print $1; exit }' | grep . && break || sleep 1
		done | grep .`, table, kind)
}

// bringTableBack drops a table, and restores it. A repetition first drops what a failed load has left.
func (j *job) bringTableBack(ctx context.Context) error {
	table := fmt.Sprint("invoices", j.number)
	return inOrder(ctx,
		j.asApp("CREATE TABLE IF NOT EXISTS "+table+" LIKE wide", "REPLACE INTO "+table+" SELECT * FROM wide"),
		j.asApp("DROP TABLE IF EXISTS "+table),
		j.atDesk(`as_app() { mariadb -N --host=$HOSTNAME --port=6033 --user=app --password=%[1]s --loose-get-server-public-key "$@"; }
			if [ ! -s %[2]s.sql ]; then
				drop=$(%[3]s)
				zeroctl backup restore orders --before-gtid $drop --table shop.%[2]s >restored.sql
				mv restored.sql %[2]s.sql
			fi
			as_app -e 'DROP TABLE IF EXISTS shop.%[2]s'
			as_app <%[2]s.sql
			as_app -e 'SELECT COUNT(*) FROM shop.%[2]s' | grep -x %[4]d`, password, table, findScript(table, "drop"), wideRows))
}

func (j *job) loadDump(ctx context.Context) error {
	script := fmt.Sprintf(`{
			echo 'CREATE DATABASE IF NOT EXISTS loaded; USE loaded; DROP TABLE IF EXISTS t%[1]d; CREATE TABLE t%[1]d (id INT PRIMARY KEY);'
			seq -f 'INSERT INTO t%[1]d VALUES (%%g);' 300
			echo '-- Dump completed'
		} >dump.sql
		zeroctl load dump.sql --replace
		mariadb -Ne 'SELECT COUNT(*) FROM loaded.t%[1]d' | grep -x 300`, j.number)
	return j.withRoles(func(ctx context.Context, now roles) error { return j.types(ctx, now.primary, script) })(ctx)
}

// inquire types the commands that only read.
func (j *job) inquire(ctx context.Context) error {
	return j.atDesk(`zeroctl proxy sessions --active --longer-than 5s; zeroctl proxy top; zeroctl switch list
		zeroctl events --since 12h; zeroctl agent load $HOSTNAME --since 12h; zeroctl backup list orders; zeroctl notify test webhook
		rm -f outage.tar.gz; zeroctl debug bundle outage.tar.gz; zeroctl snapshot save keepers.snap --force`)(ctx)
}
