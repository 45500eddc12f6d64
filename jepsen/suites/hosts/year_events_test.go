package hosts

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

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
