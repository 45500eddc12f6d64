package hosts

import (
	"fmt"
	"strings"
	"time"
)

// silentPatches patches every server and reboots the primary's host, which tells nobody.
func (y *year) silentPatches() {
	if !*long {
		return
	}
	y.withReceivers(func(in *inbox) {
		y.on(y.at(), "zeroctl notify remove webhook")
		in.count("a patch night", 0, func() {
			y.patchNight()
			host := y.primary()
			y.stopsCleanly("a reboot of "+host, host, cost{down: []string{host}}, func() { y.must(y.lab.Reboot(y.ctx, host)) })
		})
	})
}

// outagesInARow plays three outages within minutes. Each is one incident, and calls the pager afresh.
func (y *year) outagesInARow() {
	if !*long {
		return
	}
	y.withReceivers(func(in *inbox) {
		y.on(y.at(), "zeroctl notify remove webhook")
		pages := func(what string, event func()) {
			before, _ := in.alerts()
			in.count(what, 1, event)
			if after, _ := in.alerts(); after == before {
				y.Errorf("%s has opened no alert", what)
			}
		}
		pages("a global lock", in.stall)
		pages("a stop of all servers", in.stopAllServers)
		pages("a power cut after those", in.loseLeadingHost)
	})
}

// stall holds a global read lock on the primary, as a dump does, while a write waits.
func (in *inbox) stall() {
	host := in.primary()
	in.on(host, fmt.Sprintf(`%[1]s -e 'CREATE DATABASE stalled; CREATE TABLE stalled.t (id INT PRIMARY KEY)'
		systemd-run --collect --unit dump sh -c '{ echo "FLUSH TABLES WITH READ LOCK; SELECT 1;"; sleep infinity; } | %[1]s -n >/run/locked'
		until [ -s /run/locked ]; do sleep 0.1; done
		systemd-run --collect %[1]s -e 'INSERT INTO stalled.t VALUES (1)'`, in.serverName()))
	in.first(time.Now(), 10*time.Second, "URGENT: orders: no writes", "NO WRITES", "global lock")
	in.on(host, "systemctl stop dump; rm /run/locked")
	in.until("Over: orders: well", "orders takes writes")
	in.on(host, in.serverName()+" -e 'DROP DATABASE stalled'")
}

// stopAllServers starts one replica long before the others. Its return ends nothing.
func (in *inbox) stopAllServers() {
	primary := in.primary()
	first := in.other(primary)
	for _, host := range []string{first, in.other(first), primary} {
		in.on(host, "systemctl stop "+in.serverName())
	}
	in.next("URGENT: orders: no writes")
	in.on(first, "systemctl start "+in.serverName()+"; sleep 15") // longer than good news takes
	for _, m := range in.mail.Mails()[in.read:] {
		if !strings.Contains(m.Headers["Subject"], "URGENT: orders: no writes") {
			in.Errorf("while nobody can write: %+v", m)
		}
	}
	for _, host := range in.hosts {
		in.on(host, "systemctl start --no-block "+in.serverName())
	}
	in.until("Over: orders: well", "orders takes writes")
	in.settled()
}
