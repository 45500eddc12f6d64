package hosts

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// slowFirmware outlasts the leases and hung_after.
const slowFirmware = 15 * time.Second

// stopsCleanly runs an event that stops a host's server. A primary must move by one planned switch, and a replica causes none.
func (y *year) stopsCleanly(what, host string, allowed cost, event func()) {
	y.Helper()
	want := 0
	if y.primary() == host {
		want = 1
	}
	var switches []api.Switch
	y.quietly(what, y.other(host), func() { switches = y.during(what, allowed, event) })
	if len(switches) != want || y.primary() == host {
		y.Errorf("%s: the primary is on %s after %d switches, want %d: %+v", what, y.primary(), len(switches), want, switches)
	}
}

// other is a host of the fleet that is not this one.
func (y *year) other(host string) string {
	return y.hosts[(slices.Index(y.hosts, host)+1)%len(y.hosts)]
}

// reboots reboots every host in turn. In a second round, in reverse order, each stays off for slowFirmware.
func (y *year) reboots() {
	for _, host := range y.hosts {
		y.stopsCleanly("a reboot of "+host, host, cost{down: []string{host}, brief: true}, func() {
			y.must(y.lab.Reboot(y.ctx, host))
			y.typesWith(strings.NewReplacer("db1", host), "operate/maintenance.md", "Reboot a host")
		})
	}
	if !*long {
		return
	}
	for _, host := range slices.Backward(y.hosts) {
		y.desk = y.other(host)
		y.stopsCleanly("a slow reboot of "+host, host, cost{down: []string{host}, brief: true}, func() {
			y.must(y.lab.Shutdown(y.ctx, host))
			off := time.Now()
			for time.Since(off) < slowFirmware {
				y.writing(host)
			}
			y.must(y.lab.PowerOn(y.ctx, host))
		})
	}
}

// patchNight reinstalls the server's package on each host. Its scripts stop and start the server, as in an unattended upgrade.
func (y *year) patchNight() {
	run := "systemctl show --value -p InvocationID " + y.serverName()
	for _, host := range y.hosts {
		y.stopsCleanly("a patch of "+host, host, cost{brief: true}, func() {
			before := y.on(host, run)
			y.typesWith(strings.NewReplacer("db1", host, "mariadb-backup", "--reinstall"), "operate/maintenance.md", "Patch the servers")
			if y.on(host, run) == before {
				y.Errorf("the package has not restarted the server of %s", host)
			}
		})
	}
}

func (y *year) siteShutdown() {
	y.during("a shutdown of the site", cost{down: y.hosts}, func() {
		began := time.Now()
		y.must(y.lab.Shutdown(y.ctx, y.hosts...))
		y.Logf("the site was off after %.0f s", time.Since(began).Seconds())
		y.must(y.lab.PowerOn(y.ctx, y.hosts...))
	})
}

func (y *year) powerCut() {
	y.during("a power cut of the site", cost{down: y.hosts}, func() {
		y.must(y.lab.CutPower(y.hosts...))
		y.must(y.lab.PowerOn(y.ctx, y.hosts...))
	})
}

// upgrade installs a package of a higher version.
func (y *year) upgrade() {
	const next = sharedMount + "/zero_next.deb"
	y.on(y.at(), `dpkg-deb --raw-extract zero_*.deb next; sed -i '/^Version:/s/$/+next/' next/DEBIAN/control
		dpkg-deb -Znone --build next `+next+`; rm -r next`)
	y.quietly("an upgrade of zero", y.at(), func() { y.upgradeTo(next) })
}

// upgradeTo installs a package under load, and restarts the daemons in the order of docs/operate/maintenance.md.
func (y *year) upgradeTo(next string) {
	var list api.MemberListAnswer
	y.must(json.Unmarshal([]byte(y.on(y.at(), "zeroctl member list -o json")), &list))
	switches := y.during("an upgrade of zero", cost{}, func() {
		for _, leader := range []bool{false, true} {
			for _, keeper := range list.Members {
				if keeper.Leader == leader {
					own := strings.NewReplacer("db1", keeper.Name, "./zero_*.deb", next+"; systemctl is-active zero-stop-order.target")
					y.typesWith(own, "operate/maintenance.md", "First the keepers")
					y.green()
				}
			}
		}
		y.types("operate/maintenance.md", "Then the agents")
	})
	if len(switches) > 0 {
		y.Errorf("the upgrade moved the primary: %+v", switches)
	}
	for _, host := range y.hosts { // the path of a replaced program ends in "(deleted)"
		y.prints(host, "for pid in "+mainPIDs+"; do readlink /proc/$pid/exe; done", "/usr/bin/zerokeeper\n/usr/bin/zeroproxy\n/usr/bin/zeroagent")
	}
}

// switchTo makes a host's server the primary.
func (y *year) switchTo(host string) {
	y.Helper()
	if y.primary() == host {
		return
	}
	command := "zeroctl switchover orders --reason 'a test' --to " + y.lab.Addr(host) + ":3306"
	y.eventually(greenWithin, "a switchover that is allowed", func(ctx context.Context) error {
		_, err := y.lab.Run(ctx, y.at(), command+" --dry-run")
		return err
	})
	y.on(y.at(), command)
}

// replaceHost loses the primary's host for good. The writes resume before anybody types a command.
func (y *year) replaceHost() {
	y.desk = "db2"
	y.switchTo("db3")
	y.green()
	y.during("db3 dies and is replaced", cost{down: []string{"db3"}, errors: inDoubt, failovers: 1}, func() {
		y.must(y.lab.CutPower("db3"))
		y.writing("db3")
		y.must(y.lab.Wipe(y.ctx, "db3"))
		y.installPackages("db3")
		y.types("start/install.md", "A replaced host")
		if failover := y.switches()[0]; failover.AckPending != nil { // stands in for the hour of auto_ack_after
			y.on(y.at(), "zeroctl switch ack "+failover.ID)
		}
	})
}

func (y *year) addHost() {
	if testing.Short() {
		return
	}
	y.must(y.lab.Add(y.ctx, "db4"))
	y.installPackages("db4")
	y.during("db4 joins", cost{}, func() { y.types("start/install.md", "Later hosts") })
	y.hosts = append(y.hosts, "db4")
	y.during("db4 becomes the primary", cost{}, func() { y.switchTo("db4") })
}
