package proxy

import (
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/lease"
)

// readReporter is the part of the data plane that splits reads. A released Clients need not have it.
type readReporter interface {
	Reads(hostGroup string) (api.ReadReport, bool)
}

var _ readReporter = (*mysql.Server)(nil)

// splitReads gives each group its read list if one of its users has read_split. No server is fit before the next grant.
func (l *live) splitReads() {
	splits := map[string]bool{}
	for _, u := range l.conf.Users {
		splits[u.HostGroup] = splits[u.HostGroup] || u.ReadSplit
	}
	for i := range l.conf.HostGroups {
		hg := &l.conf.HostGroups[i]
		g := l.groups[hg.Name]
		g.fresh.Limit(l.conf.ReadsWithoutLease)
		g.mu.Lock()
		switch was := g.reads.Load(); {
		case !splits[hg.Name]:
			g.reads.Store(nil)
		case was == nil || !slices.Equal(g.read, hg.Read):
			g.reads.Store(&mysql.ReadServers{Servers: weighted(nil, hg.Read)})
		}
		g.read = hg.Read
		g.mu.Unlock()
	}
}

// keepReaders stores which read servers the keepers found fit, from a grant that the group has applied. That list is valid as
// long as the grant's lease, so a borrowed lease does not prolong it.
func (g *group) keepReaders(grant api.Grant, until lease.Instant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if grant.Stamp != g.state.Stamp || grant.Primary.Address != g.state.Current.Address {
		return
	}
	if until != 0 {
		g.fresh.Hear(until)
	}
	listOf := func(sources []conf.ReadSource) *mysql.ReadServers {
		servers := weighted(grant.Readers, sources)
		for i := range servers {
			servers[i].RoundTripUS = g.distances.To(servers[i].Address).Microseconds()
		}
		return &mysql.ReadServers{Primary: g.state.Current.primary(), PrimaryID: grant.Primary.ServerID, Until: until, Servers: servers}
	}
	if g.reads.Load() != nil {
		g.reads.Store(listOf(g.read))
	}
	if grant.Readers != nil {
		g.readers.list.Store(listOf(readerSources(g.read, grant)))
	}
}

// weighted adds the configuration's weights to the keepers' list. A read server that they do not name is unfit.
func weighted(named []api.ReadServer, read []conf.ReadSource) []api.ReadServer {
	list := slices.Clone(named)
	for _, source := range read {
		i := slices.IndexFunc(list, func(s api.ReadServer) bool { return s.Address == source.Address })
		if i < 0 {
			i, list = len(list), append(list, api.ReadServer{Address: source.Address, Unfit: "the keepers say nothing about it"})
		}
		list[i].Weight = source.Weight
	}
	return list
}

// readReports returns the reports of the groups that split reads. A report also asks the keepers for Grant.Readers.
func (p *Proxy) readReports(now *live) (reports map[string]api.ReadReport) {
	reporter, ok := p.clients.(readReporter)
	if !ok {
		return nil
	}
	for name := range now.groups {
		if report, splits := reporter.Reads(name); splits {
			if reports == nil {
				reports = map[string]api.ReadReport{}
			}
			reports[name] = report
		}
	}
	return reports
}
