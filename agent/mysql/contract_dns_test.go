package mysql_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var dns = testkit.InstallDNS()

func TestSilentDNSRefusesAPlannedSwitch(t *testing.T) {
	g, name := newTrio(t, mysql.MariaDB), dns.Name(testkit.Loopback)
	defer name.Delete()
	src := mysql.Source{Host: name.Host, Port: g.a.source().Port}
	g.ok(g.b.root.Exec(g.ctx, "STOP SLAVE", "CHANGE MASTER TO MASTER_HOST='"+name.Host+"'")) // not started, so never resolved
	refused := func() bool {
		g.ok(failure(g.b.Reach(g.ctx, src)))
		list, err := g.b.Preflight(g.ctx, mysql.PreflightOptions{Role: mysql.RoleSlave, Source: src.Address()})
		g.ok(err)
		return slices.ContainsFunc(list, func(f mysql.Finding) bool { return !f.OK && strings.Contains(f.Detail, "/etc/hosts") })
	}
	g.holds(!refused(), "refused while DNS works")
	name.Hang()
	testkit.Eventually(t, "the refusal", refused)
	g.ok(failure(g.b.Follow(g.ctx, src)))
	g.holds(!refused(), "refused although the replica has the address")
}

// withoutDNS never gives a server the name, which only this process can resolve.
func (g *trio) withoutDNS() {
	name, file := dns.Name(testkit.Loopback), filepath.Join(g.TempDir(), "names")
	defer name.Delete()
	remembering := func(c *mysql.Config) { c.SourceNames = file }
	c, src := g.open(g.c.root, remembering), mysql.Source{Host: name.Host, Port: g.b.source().Port, Async: true}
	g.ok(failure(c.Reach(g.ctx, src)))

	name.Hang()
	g.ok(failure(c.Follow(g.ctx, src)))
	g.insert(g.a, 1)
	g.caughtUp(g.a, c)
	g.has(c, "1")
	again, err := c.Follow(g.ctx, src)
	g.holds(err == nil && again.Already, "the same order again: %+v, %v", again, err)
	restarted := g.open(g.c.root, remembering)
	for _, n := range []node{c, restarted} {
		r := g.state(n).Replication
		g.holds(r.Source() == src.Address() && r.SourceServerID == 2 && !r.Readdress, "while DNS hangs: %+v", r)
	}

	g.ok(g.b.root.Exec(g.ctx, "SET GLOBAL server_id=9"))
	_, err = c.Reach(g.ctx, src)
	g.ok(g.b.root.Exec(g.ctx, "SET GLOBAL server_id=2"))
	g.fails("another server at the last good address", err, mysql.ErrUnreachable)

	name.Move(testkit.Loopback)
	g.until(restarted, "the return to the name is due", func(s mysql.State) bool {
		return failure(restarted.Reach(g.ctx, src)) == nil && s.Replication.Readdress
	})
	r := g.follow(restarted, g.b).Replication
	g.holds(r.Source() == g.b.Address(), "an address in the configuration stands for itself: %+v", r)
}
