package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// spareHost is the host that joins later, and at the end gets the restored backup.
const spareHost = "db4"

const installPage, maintenancePage = "start/install.md", "operate/maintenance.md"

func (j *job) reboot(ctx context.Context) error {
	return inOrder(ctx, j.try(func(ctx context.Context) error { return j.lab.Reboot(ctx, j.struck...) }), j.untilHealthy)
}

// untilHealthy types the manual's loop around zeroctl status. It gives up silently, because the step's checks call a person.
func (j *job) untilHealthy(ctx context.Context) error {
	blocks, err := section(maintenancePage, "Reboot a host")
	if err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, j.patience)
	defer cancel()
	loop := fmt.Sprintf("timeout %.0f bash <<'END'\n%sEND", j.patience.Seconds(), blocks[0].Script)
	if testkit.Poll(bounded, lookEvery, func(context.Context) error { return j.do(bounded, j.desk, loop) }) != nil { // a fault may stop that host
		j.cost.note("the fleet did not become healthy during the command")
	}
	return ctx.Err()
}

func (j *job) shutDownSite(ctx context.Context) error {
	return j.try(func(ctx context.Context) error {
		return errors.Join(j.lab.Shutdown(ctx, j.hosts...), j.powerOn(ctx, j.hosts...))
	})(ctx)
}

// reinstalling makes an installation run a package's scripts again. It begins with what apt asks for after an interrupted one.
var reinstalling = []string{"apt-get install", "dpkg --configure --pending || true\napt-get install --reinstall"}

// patch reinstalls the server's packages, whose scripts stop and start it.
func (j *job) patch(ctx context.Context) error {
	return j.asWritten(j.struck[0], maintenancePage, "Patch the servers", 0, reinstalling...)(ctx)
}

// upgrade installs the package under test, and restarts the leading keeper last.
func (j *job) upgrade(ctx context.Context) error {
	followers := slices.DeleteFunc(slices.Clone(j.hosts), func(host string) bool { return host == j.at.leader })
	var parts []func(context.Context) error
	for _, host := range append(followers, j.at.leader) {
		parts = append(parts, j.asWritten(host, maintenancePage, "First the keepers", 0, reinstalling...), j.untilHealthy)
	}
	for _, host := range j.servers {
		parts = append(parts, j.asWritten(host, maintenancePage, "Then the agents", 0), j.untilHealthy)
	}
	return inOrder(ctx, parts...)
}

func (j *job) workOnReplica(ctx context.Context) error {
	var replica string
	begin := j.withRoles(func(ctx context.Context, now roles) error {
		if !slices.Contains(now.replicas, replica) { // an attempt that failed may have begun the maintenance
			replica = now.replicas[0]
		}
		return j.do(ctx, j.desk, "zeroctl group hands-off orders "+replica+" on --reason 'new disks' --for 2h")
	})
	if err := begin(ctx); err != nil {
		return err
	}
	return inOrder(ctx,
		j.on(replica, "mariadb -e 'STOP REPLICA'"),
		func(ctx context.Context) error { return sleep(ctx, 3*time.Second) },
		j.asWritten(j.desk, maintenancePage, "Work on a replica", 1, "db3", replica))
}

func (j *job) clone(ctx context.Context) error {
	var replica string
	return j.withRoles(func(ctx context.Context, now roles) error {
		if !slices.Contains(now.replicas, replica) {
			replica = now.replicas[0]
		}
		return j.do(ctx, j.desk, "zeroctl clone start "+replica+" --force; zeroctl repair old-data "+replica)
	})(ctx)
}

// replaceHost loses a host with its disk. Its successor has the same name.
func (j *job) replaceHost(ctx context.Context) error {
	lost := j.struck[0]
	j.desk = j.other(lost)
	return inOrder(ctx,
		j.try(func(ctx context.Context) error { return j.newHost(ctx, lost) }),
		j.asWritten(j.desk, installPage, "A replaced host", 0, "db3", lost),
		j.asWritten(lost, installPage, "A replaced host", 1, "10.0.0.22", j.lab.Addr(j.desk)))
}

// addAndRemoveHost leaves three hosts again, so that later steps have the same cores.
func (j *job) addAndRemoveHost(ctx context.Context) error {
	return inOrder(ctx,
		func(ctx context.Context) error { return j.newHost(ctx, spareHost) },
		j.asWritten(j.desk, installPage, "Later hosts", 0),
		j.asWritten(spareHost, installPage, "Later hosts", 1, "10.0.0.22", j.lab.Addr(j.desk)),
		j.try(func(ctx context.Context) error {
			return j.do(ctx, spareHost, j.spell(`[ $(mariadb -Ne 'SELECT @@read_only') = 1 ] || zeroctl switchover orders || true; zeroctl leave --yes`))
		}),
		func(context.Context) error { return j.lab.CutPower(spareHost) })
}

// newHost gives a name to a new host with the packages.
func (d *side) newHost(ctx context.Context, host string) error {
	boot := d.lab.Add
	if slices.Contains(d.lab.Hosts(), host) {
		boot = d.lab.Wipe
	}
	d.powering.Lock()
	err := boot(ctx, host)
	d.powering.Unlock()
	if err != nil {
		return err
	}
	return d.installPackages(ctx, host, ownPackage)
}
