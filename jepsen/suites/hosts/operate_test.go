package hosts

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
)

// inDoubt is how many errors the loss of a primary may cost.
// Each of the application's two connections has one statement in flight, with an unknown outcome.
const inDoubt = 2

// noProxy is for drills in which a connection of the application has no proxy: it tries again and again, and each try fails.
const noProxy = math.MaxInt

// killServer ends a database server as a crash does. Its unit starts it again.
const killServer = "kill -9 $(pidof mariadbd)"

// drills injects the faults that a fleet must survive unattended.
func (o *operator) drills() {
	o.drill("kill -9 of the primary's server", inDoubt, func() {
		o.lose(func(primary string) { o.on(primary, killServer) })
	})
	o.drill("the proxies' account is refused", 0, func() {
		o.on(o.primary(), `mariadb -e "RENAME USER zero_probe@'%' TO zero_probe@'192.0.2.%'"`)
		o.names("zero_probe")
		o.on(o.primary(), `mariadb -e "RENAME USER zero_probe@'192.0.2.%' TO zero_probe@'%'"`)
	})
	if !*long {
		return
	}
	// The kill needs the capabilities of the agent's unit.
	o.drill("the primary's server hangs, and its agent kills it", inDoubt, func() {
		o.lose(func(primary string) { o.on(primary, "kill -STOP $(pidof mariadbd)") })
	})
	o.drill("the primary's host is cut off", inDoubt, func() {
		var was string
		o.lose(func(primary string) {
			was = primary
			o.cut(was)
		})
		o.eventually(failoverWithin, "a server without a lease that is read-only", func(ctx context.Context) error {
			_, err := o.lab.Run(ctx, was, "[ $(mariadb -N -e 'SELECT @@read_only') = 1 ]")
			return err
		})
		o.cut()
	})
	o.drill("one keeper is cut off, then a second", 0, func() {
		o.cut("k1")
		o.names("k1")
		primary := o.primary()
		o.cut("k1", "k2")
		o.on("ops", "if zeroctl section put site quorum lost; then exit 1; fi") // its timeout outlasts a lease
		o.on(primary, "[ $(mariadb -N -e 'SELECT @@read_only') = 0 ]")          // by failsafe
		o.cut()
	})
	restart := func(service string, hosts ...string) {
		for _, host := range hosts {
			o.on(host, "systemctl restart "+service)
			o.green()
		}
	}
	o.drill("keepers and agents are restarted", 0, func() {
		restart("zerokeeper", "k1", "k2", "k3")
		restart("zeroagent", "db1", "db2", "db3")
	})
	o.drill("proxies are restarted", noProxy, func() { restart("zeroproxy", "p1", "p2") })
	o.drill("a proxy's host dies, and then the primary's server", noProxy, func() {
		if err := o.lab.CutPower("p2"); err != nil {
			o.Fatal(err)
		}
		o.lose(func(primary string) { o.on(primary, killServer) })
		o.names("p2")
		if err := o.lab.PowerOn(o.ctx, "p2"); err != nil {
			o.Fatal(err)
		}
	})
	o.drill("the power fails everywhere", noProxy, func() {
		site := slices.DeleteFunc(o.lab.Hosts(), func(host string) bool { return host == "ops" })
		o.must(o.lab.CutPower(site...))
		o.must(o.lab.PowerOn(o.ctx, site...))
	})
}

func (o *operator) cut(hosts ...string) {
	o.Helper()
	if err := o.lab.Cut(hosts...); err != nil {
		o.Fatal(err)
	}
}

// tasks adds, replaces and removes hosts. No block of the page may be left afterwards.
func (o *operator) tasks(p *Page) {
	task := func(heading string, errors int, hosts ...string) {
		if err := o.lab.Add(o.ctx, hosts...); err != nil {
			o.Fatal(err)
		}
		o.drill(heading, errors, func() { typed(o.T, o.ctx, o.lab, p, heading) })
	}
	task("Replace a keeper", 0, "k4")
	task("Replace a keeper's disk", 0)
	task("Add a proxy", 0, "p3")
	if primary := o.primary(); primary == "db3" { // it is rebuilt, and removed
		o.eventually(time.Minute, "a switch away from db3", func(ctx context.Context) error {
			_, err := o.lab.Run(ctx, "ops", "zeroctl switch start --group orders --to 0 --reason 'it will be removed'")
			return err
		})
	}
	task("Add a database host", 0, "db4")
	o.on("db3", `mariadb -e "`+accounts.TakeRepairRole+`; CREATE DATABASE stray"`)
	task("Rebuild a database server", 0)
	o.prints("db3", "[ -e /var/lib/mysql/stray ] || echo gone", "gone")
	task("Remove a database host", 0)
	o.sharedHost("k1")  // status lists its stopped proxy for 25 s, so it shares that wait with p1
	o.write("p2", "p3") // as the page says, before p1 goes
	task("Remove a proxy", 0)
	for _, b := range p.Untyped() {
		o.Errorf("nobody ran the commands of %s", b)
	}
}
