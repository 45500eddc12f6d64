package hosts

import (
	"context"
	"flag"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// long adds the drills that take minutes. make soak sets it.
var long = flag.Bool("long", false, "every drill and every task, not only those of make test-more")

func page(t *testing.T, name string) *Page {
	t.Helper()
	p, err := ReadPage("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// typed runs the commands below headings of a page, as zero's operator would.
func typed(t *testing.T, ctx context.Context, l *Lab, p *Page, headings ...string) {
	t.Helper()
	for _, heading := range headings {
		blocks, err := p.Section(heading)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for _, b := range blocks {
			first, err := p.before(b)
			if err != nil {
				t.Fatal(err)
			}
			if err := l.Type(ctx, append(first, b)); err != nil {
				t.Fatal(err)
			}
		}
		t.Logf("%s, %s: %.0f s", p.Name, heading, time.Since(began).Seconds())
	}
}

// TestManual installs the package and changes hosts as docs/by-hand/install.md says, injects faults, and follows docs/runbook.md.
// An application writes throughout and must lose nothing, except what one of the nights gives up.
func TestManual(t *testing.T) {
	fleet.Variant(t, "make life-short")
	ctx := limit(t, 20*time.Minute)
	install, operating := page(t, "by-hand/install.md#install-on-mariadb"), page(t, "by-hand/operate.md#add-and-remove-hosts")
	l := newLab(t, ctx, "k1", "k2", "k3", "p1", "p2", "db1", "db2", "db3", "ops")
	o := &operator{T: t, ctx: ctx, lab: l}
	typed(t, ctx, l, install, "Package")
	o.freshPackage("ops")
	typed(t, ctx, l, install, "Identities", "Keepers", "Passwords", "New database servers")

	o.write("db1")
	began := time.Now()
	typed(t, ctx, l, install, "Accounts and settings of the database servers", "Configuration", "Proxies", "Applications")
	direct := o.app
	o.write("p1", "p2")
	direct.saw(t, "until it moved to the proxies", began, 0)
	o.drill("the agents come", 0, func() { typed(t, ctx, l, install, "Agents") })
	o.drill("a planned switch", 0, func() { typed(t, ctx, l, install, "First switchover", "Clean-up") })
	for _, b := range install.Untyped() {
		t.Errorf("nobody ran the commands of %s", b)
	}
	o.closed()
	if *onlyNight != "" {
		o.nights()
		return
	}
	o.rights()
	o.callers()
	o.reinstall("k1")
	o.backup()
	o.drills()
	o.nights()
	o.tasks(operating)
	o.whole("db1", "db2", "db4")
	o.closed()
	o.purge("k1")
}
