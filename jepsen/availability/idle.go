package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	crowdTables, crowdClients = 5000, 2000
	// calmAfter is the time in which the work that follows a change or a zeroctl status ends.
	calmAfter = 25 * time.Second
	// A sample is repeated if a host has written bulkWrites MB a day.
	bulkWrites, mostSamples = 10_000, 3
)

// idleReport is what one package's idle fleet uses.
type idleReport struct {
	Flavor  string `json:"flavor"`
	Package string `json:"package"`
	Scene   string `json:"scene"`
	Daemons usages `json:"daemons"`
}

// runIdle measures each package's fleet as installed, and the last one's also with many tables and idle clients.
func runIdle(ctx context.Context, o options, flavors []string, packages []debianPackage) error {
	var reports []idleReport
	for _, flavor := range flavors {
		first := len(reports)
		for i, p := range packages {
			o := o
			o.flavor, o.release, o.crowded = flavor, p.release, o.crowded && i == len(packages)-1
			err := withSite(ctx, o, usualLayout(), p.path, func(s *site) error {
				return s.fleet.idle(ctx, func(scene string, found usages) {
					r := idleReport{Flavor: flavor, Package: p.path, Scene: scene, Daemons: found}
					fmt.Print(r.table(), r.ratios(reports[first:]))
					reports = append(reports, r)
				})
			})
			if err := errors.Join(err, save(o.report, reports)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *side) idle(ctx context.Context, report func(scene string, found usages)) (err error) {
	measure := func(scene string) func(context.Context) error {
		return func(ctx context.Context) error {
			found, err := d.measureIdle(ctx)
			if err == nil {
				report(scene, found)
			}
			return err
		}
	}
	if err := inOrder(ctx, d.following("backup/setup.md", "Setup"), d.awaitRestoreTest, measure("as installed")); err != nil || !d.crowded {
		return err
	}
	d.app.rest()
	if err := d.measureLogins(ctx); err != nil {
		return err
	}
	d.tables = crowdTables
	if err := inOrder(ctx, d.createTables, d.typing(d.hosts[0], fmt.Sprint("zeroctl group set orders max_connections=", crowdClients+connections))); err != nil {
		return err
	}
	clients, err := d.idleClients(ctx)
	defer func() { err = errors.Join(err, each(clients, (*sql.Conn).Close)) }()
	if err != nil {
		return err
	}
	d.app.resting.Store(false)
	return measure(fmt.Sprintf("with %d tables and %d idle clients", crowdTables, crowdClients))(ctx)
}

// awaitRestoreTest waits for the first restore test, which follows the first backup.
func (d *side) awaitRestoreTest(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*d.patience)
	defer cancel()
	return testkit.Poll(ctx, lookEvery, func(ctx context.Context) error {
		var now status
		if err := d.ask(ctx, "status", &now); err != nil {
			return err
		}
		if len(now.Groups) != 1 || !slices.Contains(now.Groups[0].Protections, api.Protection{Name: "restore test", Has: true}) {
			return errors.New("no restore test has passed")
		}
		return nil
	})
}

// rest stops the requests, and closes the connections that they have left open.
func (a *application) rest() {
	a.resting.Store(true)
	for _, pool := range a.pools {
		pool.SetMaxIdleConns(0)
	}
}

// measureIdle refuses the figures of a fleet that is not whole before and after them.
func (d *side) measureIdle(ctx context.Context) (usages, error) {
	if err := inOrder(ctx, d.catchUp, d.mustBeWhole); err != nil {
		return nil, err
	}
	d.app.rest()
	if err := sleep(ctx, calmAfter); err != nil {
		return nil, err
	}
	found, err := d.calmSample(ctx)
	if err != nil {
		return nil, err
	}
	err = d.countStatements(ctx, found)
	d.app.resting.Store(false)
	return found, errors.Join(err, d.mustBeWhole(ctx))
}

// calmSample repeats a sample in which the servers have flushed the pages of new tables.
// It returns the last one in any case.
func (d *side) calmSample(ctx context.Context) (found usages, err error) {
	for range mostSamples {
		log.Printf("measuring for %v", d.span)
		if found, err = d.sample(ctx, d.span); err != nil || found.total().Written < bulkWrites {
			break
		}
		log.Printf("a host has written %.0f MB a day, so earlier work had not ended", found.total().Written)
	}
	return found, err
}

// idleClients spreads the clients over the proxies. Each sends one statement. It also returns those before an error.
func (d *side) idleClients(ctx context.Context) (clients []*sql.Conn, _ error) {
	for i := range crowdClients {
		client, err := d.app.pools[i%len(d.app.pools)].Conn(ctx)
		if err == nil {
			clients = append(clients, client)
			_, err = client.ExecContext(ctx, "DO 1")
		}
		if err != nil {
			return clients, fmt.Errorf("idle client %d: %w", i+1, err)
		}
	}
	return clients, nil
}

func (r idleReport) table() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s, %s, %s: for each host\n", r.Flavor, r.Package, r.Scene)
	fmt.Fprintf(&b, "%-18s %8s %8s %12s %15s %8s %9s %13s\n", "", "% core", "MiB", "sent MB/day", "written MB/day", "wakes/s", "logins/s", "statements/s")
	row := func(name string, u usage) {
		fmt.Fprintf(&b, "%-18s %8.2f %8.0f %12.0f %15.0f %8.0f %9.2f %13.1f\n", name, u.CPU, u.Memory, u.Sent, u.Written, u.Wakes, u.Logins, u.Statements)
	}
	for _, daemon := range slices.Sorted(maps.Keys(r.Daemons)) {
		row(daemon, *r.Daemons[daemon])
	}
	row("all", r.Daemons.total())
	return b.String()
}

// ratios compares r with the earlier report of its scene, if there is one.
func (r idleReport) ratios(earlier []idleReport) string {
	i := slices.IndexFunc(earlier, func(e idleReport) bool { return e.Scene == r.Scene })
	if i < 0 {
		return ""
	}
	now, was := r.Daemons.total(), earlier[i].Daemons.total()
	return fmt.Sprintf("to %s: processor time %.2f, traffic %.2f, disk writes %.2f, statements %.2f\n",
		earlier[i].Package, now.CPU/was.CPU, now.Sent/was.Sent, now.Written/was.Written, now.Statements/was.Statements)
}
