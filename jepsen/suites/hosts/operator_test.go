package hosts

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// greenWithin bounds the recovery after a drill. A crashed server restarts after 5 s, and status lists a silent daemon for 25 s.
	greenWithin = 90 * time.Second
	// failoverWithin bounds a failover. It takes a second or three; the rest is for a busy machine.
	failoverWithin = 40 * time.Second
)

// operator manages the fleet from one of its hosts.
type operator struct {
	*testing.T
	ctx      context.Context
	lab      *Lab
	mysql    bool   // the servers are MySQL
	desk     string // the host on which zeroctl runs; empty: ops
	password string // of the account app; empty: the manual's

	app  *app // that writes now
	apps []*app
}

// at is the host on which zeroctl runs.
func (o *operator) at() string { return cmp.Or(o.desk, "ops") }

func (o *operator) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// write lets the application go on at these hosts.
func (o *operator) write(hosts ...string) {
	o.Helper()
	next := writeTo(o.T, o.ctx, o.lab, o.app, hosts...)
	if o.app != nil {
		o.app.Stop()
	}
	o.app, o.apps = next, append(o.apps, next)
}

// on runs a script on a host.
func (o *operator) on(host, script string) string {
	o.Helper()
	out, err := o.lab.Run(o.ctx, host, script)
	if err != nil {
		o.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// eventually waits for what must become true. A command of the manual may take the whole time.
func (o *operator) eventually(d time.Duration, what string, fn func(ctx context.Context) error) {
	o.Helper()
	ctx, cancel := context.WithTimeout(o.ctx, d)
	defer cancel()
	if err := testkit.Poll(ctx, 200*time.Millisecond, func(context.Context) error { return fn(ctx) }); err != nil {
		o.Fatalf("%s: %v", what, err)
	}
}

// group is what zeroctl says of the host group.
type group struct{ Primary, OpenSwitch, LastSwitch string }

func (o *operator) group(ctx context.Context) (group, error) {
	out, err := o.lab.Run(ctx, o.at(), "zeroctl group list -o json")
	if err != nil {
		return group{}, err
	}
	var answer struct{ Groups []group }
	if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Groups) != 1 {
		return group{}, fmt.Errorf("%d groups, %v: %s", len(answer.Groups), err, out)
	}
	return answer.Groups[0], nil
}

// primary is the host of the primary.
func (o *operator) primary() string {
	o.Helper()
	g, err := o.group(o.ctx)
	if err != nil {
		o.Fatal(err)
	}
	i := slices.IndexFunc(o.lab.names, func(name string) bool { return o.lab.Addr(name)+":3306" == g.Primary || name+":3306" == g.Primary })
	if i < 0 {
		o.Fatalf("the primary %s is no host of the manual", g.Primary)
	}
	return o.lab.names[i]
}

// lose calls do to break the primary's host, waits for a new primary, and acknowledges the failover.
func (o *operator) lose(do func(primary string)) {
	o.Helper()
	before, err := o.group(o.ctx)
	if err != nil {
		o.Fatal(err)
	}
	do(o.primary())
	var now group
	o.eventually(failoverWithin, "a failover away from "+before.Primary, func(ctx context.Context) (err error) {
		if now, err = o.group(ctx); err == nil && (now.Primary == "" || now.Primary == before.Primary || now.OpenSwitch != "" || now.LastSwitch == before.LastSwitch) {
			err = fmt.Errorf("the primary is %q, the open switch %q, the last %q", now.Primary, now.OpenSwitch, now.LastSwitch)
		}
		return err
	})
	o.on(o.at(), "zeroctl switch ack "+now.LastSwitch+" --reason 'a test'")
}

// green waits until zeroctl status exits with 0.
func (o *operator) green() {
	o.Helper()
	o.eventually(greenWithin, "a green status", func(ctx context.Context) error {
		_, err := o.lab.Run(ctx, o.at(), "zeroctl status")
		return err
	})
}

// names waits until zeroctl status reports a problem with these words.
func (o *operator) names(want string) {
	o.Helper()
	o.eventually(greenWithin, "a status that names "+want, func(ctx context.Context) error {
		out, err := o.lab.Run(ctx, o.at(), "zeroctl status && exit 1; [ $? = 5 ]")
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("it says: %s", out)
		}
		return err
	})
}

// drill breaks something, then checks the application's errors.
func (o *operator) drill(what string, errors int, do func()) {
	o.Helper()
	began := time.Now()
	do()
	o.green()
	o.app.saw(o.T, what, began, errors)
	o.Logf("%s: %.0f s", what, time.Since(began).Seconds())
}

// whole stops the application and compares every server with the acknowledged writes.
func (o *operator) whole(servers ...string) {
	o.Helper()
	o.app.Stop()
	sums := map[string][]string{}
	client, variable, wait := "mariadb", "gtid_binlog_pos", "MASTER_GTID_WAIT"
	if o.mysql {
		client, variable, wait = "mysql --raw", "gtid_executed", "WAIT_FOR_EXECUTED_GTID_SET"
	}
	position := o.on(o.primary(), client+" -N -e 'SELECT @@"+variable+"'")
	for _, name := range servers {
		if name != o.primary() {
			o.on(name, fmt.Sprintf("[ $(%s -N -e \"SELECT %s('%s', 60)\") = 0 ]", client, wait, position))
		}
		sum := o.on(name, client+" -N -e 'CHECKSUM TABLE shop.writes'")
		sums[sum] = append(sums[sum], name)
		db := openWith(o.T, o.lab, name, o.password)
		for _, a := range o.apps {
			loss, err := a.Examine(o.ctx, db, "shop")
			if err != nil {
				o.Fatal(err)
			}
			if len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
				o.Errorf("%s: lost %d, doubled %d, parts of %d", name, len(loss.Lost), len(loss.Doubled), len(loss.Partial))
			}
		}
	}
	if len(sums) != 1 {
		o.Errorf("the servers differ: %v", sums)
	}
}
