package conf

import (
	"math"
	"slices"
	"time"

	"github.com/goccy/go-yaml/ast"
)

// Forever is the value of reads_without_lease that sets no bound.
const Forever time.Duration = math.MaxInt64

func (p *reader) readsWithoutLease(basic *mapping) time.Duration {
	const key = "reads_without_lease"
	p.noteNewer(basic)
	if word, is := basic.fields[key].(*ast.StringNode); is && word.Value == "forever" {
		return Forever
	}
	bound := basic.duration(key)
	if bound.set && bound.value < time.Second {
		basic.fail(key, "is %s; must be %s", formatDuration(bound.value), basic.key(key).Range)
	}
	return bound.or(0)
}

// readSplit reads a user's keys of the read split. The host groups are known.
func (p *reader) readSplit(m *mapping, c *Config, u *User) {
	p.routing = p.routing || m.has("read_split") || m.has("max_staleness")
	u.ReadSplit = m.boolean("read_split").or(false)
	u.MaxStaleness = m.duration("max_staleness").or(0)
	if u.MaxStaleness > 0 && !u.ReadSplit {
		m.warnf(m.where("max_staleness"), m.keyPath("max_staleness"), "counts only with read_split: true beside it")
	}
	if u.SplitTransactions = m.boolean("split_transactions").or(false); u.SplitTransactions && !u.ReadSplit {
		m.warnf(m.where("split_transactions"), m.keyPath("split_transactions"), "counts only with read_split: true beside it")
	}
	g, known := c.HostGroup(u.HostGroup)
	if !u.ReadSplit || !known {
		return
	}
	if len(g.Read) == 0 {
		m.warnf(m.where("read_split"), m.keyPath("read_split"), "host group %s has no read list, so all reads go to its primary", g.Name)
	}
	if i := slices.IndexFunc(g.Read, func(s ReadSource) bool { return g.IndexOf(s.Address) < 0 }); i >= 0 {
		m.warnf(m.where("read_split"), m.keyPath("read_split"),
			"%s serves no reads, because the keepers watch only the servers in write; list it there too, and in `observers`", g.Read[i].Address)
	}
}

// checkReadLists warns of the read lists that no user needs. The users are known.
func (p *reader) checkReadLists(c *Config) {
	used := map[string]bool{}
	for i := range c.Users {
		used[c.Users[i].HostGroup] = used[c.Users[i].HostGroup] || c.Users[i].ReadSplit
	}
	for _, g := range c.HostGroups {
		if m := p.readLists[g.Name]; m != nil && !used[g.Name] {
			m.warnf(m.where("read"), m.keyPath("read"), "has no effect without a user with read_split: true")
		}
	}
}
