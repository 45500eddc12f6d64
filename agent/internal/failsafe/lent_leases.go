package failsafe

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// minLent is the shortest lease worth lending.
const minLent = 50 * time.Millisecond

// MayBorrow refuses a proxy whose certificate names another cluster. A proxy with the lend token has no certificate.
func (f *Failsafe) MayBorrow(proxy *api.Identity) error {
	if m := f.cfg.Memory.Get(); proxy != nil && (m.Cluster == "" || m.Cluster != proxy.Cluster) {
		return api.Errorf(api.Forbidden, "%s lends only to the proxies of cluster %q, and the certificate of %s names %q", m.Address, m.Cluster, proxy.Name, proxy.Cluster)
	}
	return nil
}

// Lend lends a proxy a lease within the failsafe lease (R18e), together with a grant.
func (f *Failsafe) Lend(body api.BorrowLeaseRequest) (api.BorrowLeaseAnswer, error) {
	var answer api.BorrowLeaseAnswer
	m := f.cfg.Memory.Get()
	if m.HostGroup == "" || m.HostGroup != body.HostGroup {
		return answer, api.Errorf(api.NoSuchGroup, "%s belongs to host group %q, not %q", m.Address, m.HostGroup, body.HostGroup)
	}
	stamp, err := f.mayAsk(m)
	if err != nil {
		return answer, api.Errorf(api.NoFailsafe, "nothing is lent: %v", err)
	}
	if body.Stamp == lastStep(stamp) && f.hasOpened(m) { // R18g: the proxy refuses a grant below its own stamp
		stamp = body.Stamp
	}
	if body.Stamp.Compare(stamp) > 0 {
		return answer, api.Errorf(api.StaleGeneration, "this agent has seen fencing token %s, the proxy %s", stamp, body.Stamp)
	}
	fencing := m.Site.Writes() && f.cfg.Fencing != nil && f.cfg.Fencing()
	if s := f.cfg.Server.State(); fencing || !s.Reachable || !s.Leads() {
		return answer, api.Errorf(api.NoFailsafe, "nothing is lent: %s is not writable now", m.Address)
	}
	length, err := f.lend(m.HostGroup, stamp, timesOf(m.LeaseMS))
	if err != nil {
		return answer, err
	}
	answer.LeaseMS = length.Milliseconds()
	answer.Grant = api.Grant{
		HostGroup: m.HostGroup, Stamp: stamp, Committed: m.Committed, Primary: api.Datasource{Address: m.Address, ServerID: m.ServerID}, Open: true,
		Failsafe: true, Peers: api.SplitPeers(m.Peers), Flavor: m.Flavor, Site: m.Site,
	}
	if m.Rewound != 0 {
		answer.Grant.History = &api.History{Rewound: m.Rewound}
	}
	return answer, nil
}

// lend returns a lease length within the failsafe lease. The lock keeps newer stamps from arriving meanwhile (R18f).
func (f *Failsafe) lend(group string, stamp api.Stamp, times clock.Times) (time.Duration, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case clock.Since(f.heard) < times.Silence():
		return 0, api.Errorf(api.NoFailsafe, "nothing is lent: a keeper answered a moment ago, ask the keepers")
	case f.newestOf(group).Compare(stamp) > 0:
		return 0, api.Errorf(api.NoFailsafe, "no lease is lent: this agent has heard of fencing token %s", f.stamp)
	}
	now := clock.Now()
	length := times.Lent(f.until.Sub(now)).Truncate(time.Millisecond)
	if length < minLent {
		return 0, api.Errorf(api.NoFailsafe, "there is no failsafe lease to lend from now")
	}
	f.lent = max(f.lent, f.until.Add(-times.Kill)) // covers the borrower's clock error
	f.counts.Lent++
	return length, nil
}
