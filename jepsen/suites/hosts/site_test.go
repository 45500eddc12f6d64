package hosts

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// newSite returns the operator of hosts that have zero's package and a running, empty database server. zeroctl runs on the first host.
func newSite(t *testing.T, mysql bool, names ...string) *operator {
	t.Helper()
	o := newBareSite(t, mysql, names...)
	o.installPackages(names...)
	return o
}

// newBareSite is newSite without the packages.
func newBareSite(t *testing.T, mysql bool, names ...string) *operator {
	t.Helper()
	if mysql {
		testkit.NeedMySQL(t)
	}
	ctx := limit(t, 30*time.Minute)
	return &operator{T: t, ctx: ctx, lab: newLab(t, ctx, names...), mysql: mysql, desk: names[0]}
}

// installPackages runs the first block of docs/start/install.md on these hosts.
func (o *operator) installPackages(names ...string) {
	o.Helper()
	blocks, err := page(o.T, "start/install.md").Section("Packages")
	o.must(err)
	for _, b := range blocks {
		b.Hosts = names
		if o.mysql {
			b.Script = strings.Replace(b.Script, "mariadb-server mariadb-backup", "mysql-server", 1)
		}
	}
	o.must(o.lab.Type(o.ctx, blocks))
}
