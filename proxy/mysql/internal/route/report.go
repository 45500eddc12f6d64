package route

import (
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// Served counts a read that a replica has answered.
func (r *Router) Served(address string) {
	n, ok := r.served.Load(address)
	if !ok {
		n, _ = r.served.LoadOrStore(address, new(atomic.Uint64))
	}
	n.(*atomic.Uint64).Add(1)
}

// OnPrimary counts a read that goes to the primary.
func (r *Router) OnPrimary(why Reason) { r.onPrimary[why].Add(1) }

// Report says where the reads have gone, and why a read server gets none now.
func (r *Router) Report(list *List) api.ReadReport {
	report := api.ReadReport{Servers: []api.ReadServer{}, OnPrimary: map[string]uint64{}, Questions: r.questions.Load()}
	for why := None + 1; why < reasons; why++ {
		report.OnPrimary[why.String()] = r.onPrimary[why].Load()
	}
	g := r.generation.Load()
	for _, s := range list.Servers {
		if s.Weight == 0 {
			continue
		}
		if n, ok := r.served.Load(s.Address); ok {
			s.Reads = n.(*atomic.Uint64).Load()
		}
		if n, used := r.transactions.Load(s.Address); used {
			s.Transactions = int(n.(*atomic.Int64).Load())
		}
		s.InUse = s.Transactions > 0 || s.Unfit == "" && r.transacts.Load()
		if s.Unfit != "" {
			r.released.Store(s.Address, lease.Now())
		}
		if s.Unfit == "" {
			s.Unfit = g.objection(list, &s)
		}
		report.Servers = append(report.Servers, s)
	}
	return report
}

// objection says why the proxy sends no reads to a server that the keepers have called fit. g may be nil.
func (g *generation) objection(list *List, s *api.ReadServer) string {
	switch {
	case lease.Now() >= list.Until:
		return "the keepers have said nothing fresh about it"
	case g == nil || !g.primary.Same(list.Primary):
		return ""
	}
	if t := g.replica(s).trouble.Load(); t != nil {
		return t.text
	}
	for i := range list.Servers {
		if o := &list.Servers[i]; o.Recorded && o.Unfit == "" && g.replica(o).trouble.Load() == nil {
			return ""
		}
	}
	return "it is not in the semi-sync set, and no semi-sync replica can confirm its rows"
}

// UnreadFilters lists the read servers whose replication filters the group's account could not read.
func (r *Router) UnreadFilters(list *List) (addresses []string) {
	for _, s := range list.Servers {
		if unread, _ := r.unreadFilters.Load(s.Address); unread == true && s.Weight > 0 && s.Unfit == "" {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}
