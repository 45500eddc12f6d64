package hosts

import (
	"net/http"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// The guides name the hosts of zeroctl setup. These give the hosts, ports and flags of an installation by hand.
var (
	// Keepers that were installed by hand still have their join files, and need no tokens.
	onKeepers = strings.NewReplacer("for host in db2 db3", "for host in", "db1", "k1", "db2", "k2", "db3", "k3")
	onOps     = strings.NewReplacer("db2", "ops", "10.0.0.22", "10.0.0.11", "6033", "3306",
		"find orders", "find orders --storage "+storageMount, "restore orders", "restore orders --storage "+storageMount)
)

func (o *operator) installedByHand() bool { return o.at() == "ops" }

// proxies returns the addresses of two proxies.
func (o *operator) proxies() []string {
	if o.installedByHand() {
		return []string{"p1", "p2"}
	}
	return []string{"db2:6033", "db3:6033"}
}

// guide reads a page, and adapts it if the fleet was installed by hand.
func (o *operator) guide(name string, byHand *strings.Replacer) *Page {
	p := page(o.T, name)
	if !o.installedByHand() {
		return p
	}
	for _, b := range p.Blocks {
		b.adapt(byHand)
	}
	return p
}

func (b *Block) adapt(own *strings.Replacer) {
	b.Script = own.Replace(b.Script)
	for i, host := range b.Hosts {
		b.Hosts[i] = own.Replace(host)
	}
}

// TestGuides types the guides as they stand, on the fleet that they describe.
func TestGuides(t *testing.T) {
	fleet.Variant(t, "make life-short")
	i := newInstaller(t, false, threeServers...)
	i.desk = "db2"
	i.run("db1", "zeroctl setup --group orders --yes")
	i.run("db2", joinFirst)
	i.run("db3", joinFirst)
	i.on("db2", addApp)
	i.write(i.proxies()...)
	i.green()

	for _, port := range []string{":7101", ":7201", ":7301"} {
		code, _, err := fleet.Get(i.ctx, "http://"+i.lab.Addr("db3")+port+"/metrics")
		if err != nil || code != http.StatusOK {
			t.Errorf("a scrape of db3%s: status %d, %v", port, code, err)
		}
	}

	i.drill("a lost majority", noProxy, func() {
		i.follow("runbook.md", "Lost majority")
		i.comesToPass("db2", "[ $(zeroctl member list | grep -c ' voter') = 3 ]")
	})
	i.backup()

	i.follow("backup/setup.md", "Setup")
	i.tableNight()
	i.groupNight()
	i.green()
	i.whole(threeServers...)
}
