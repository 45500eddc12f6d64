package proxy

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/lease"
)

// portsEdition is the first edition with the reader port, and with port 3306 at the service address.
const portsEdition = 4

// readersAskedFor is how long heartbeats ask for the list of the reader port after its last use. An idle fleet needs none.
const readersAskedFor = 10 * time.Second

// readers is a group's list for the reader port.
type readers struct {
	list  atomic.Pointer[mysql.ReadServers]
	asked atomic.Int64 // a lease.Instant
}

func (r *readers) wanted() bool {
	asked := lease.Instant(r.asked.Load())
	return asked != 0 && lease.Since(asked) < readersAskedFor
}

// ExtraPorts reports whether the edition has the reader port, and port 3306 at the service address.
func (p *Proxy) ExtraPorts() bool {
	c := p.live.Load().conf
	return c != nil && c.Edition >= portsEdition
}

// BesidePrimary reports whether this proxy's host has the primary of a host group.
func (p *Proxy) BesidePrimary() bool {
	for _, g := range p.live.Load().groups {
		if primary, _, known := g.gate.Current(); known && hostOf(primary.Address) == hostOf(p.cfg.Address) {
			return true
		}
	}
	return false
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address) // both are checked
	return host
}

// Readers returns the keepers' latest list of the replicas for a host group's reader port, or nil.
func (p *Proxy) Readers(group string) *mysql.ReadServers {
	g, ok := p.live.Load().groups[group]
	if !ok {
		return nil
	}
	fresh := g.readers.wanted()
	g.readers.asked.Store(int64(lease.Now()))
	if !fresh {
		p.poke()
	}
	return g.readers.list.Load()
}

// readerSources are the servers of the read list, or without one all replicas.
func readerSources(read []conf.ReadSource, grant api.Grant) []conf.ReadSource {
	if len(read) > 0 {
		return read
	}
	for _, s := range grant.Readers {
		if s.Address != grant.Primary.Address {
			read = append(read, conf.ReadSource{Datasource: conf.Datasource{Address: s.Address}, Weight: 1})
		}
	}
	return read
}

// readerReports asks the keepers for Grant.Readers, and gives them the distances.
func readerReports(now *live) (reports map[string]api.ReadReport) {
	for name, g := range now.groups {
		if !g.readers.wanted() {
			continue
		}
		var report api.ReadReport
		if list := g.readers.list.Load(); list != nil {
			report.Servers = slices.DeleteFunc(slices.Clone(list.Servers), func(s api.ReadServer) bool { return s.Weight == 0 })
		}
		if reports == nil {
			reports = map[string]api.ReadReport{}
		}
		reports[name] = report
	}
	return reports
}

func (p *Proxy) readerPort() (port int) {
	if p.cfg.ReaderPort != nil {
		port, _ = p.cfg.ReaderPort() // tryReaderPort reports it
	}
	return port
}

func (p *Proxy) tryReaderPort(context.Context) ([]api.Finding, error) {
	if _, err := p.cfg.ReaderPort(); err != nil {
		return []api.Finding{finding.ReaderPortClosed.New("its reader port is closed, so clients of that port fail, or reach another program: %v", err)}, nil
	}
	return nil, nil
}
