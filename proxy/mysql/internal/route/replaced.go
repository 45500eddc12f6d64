package route

import "time"

// Replaced reports whether another server has become the primary without this proxy's knowledge. A lease rules that out.
// Without one, the proxy asks each server that a switch could have promoted whether it is writable. A server that does not
// answer counts as not promoted, so reads go on while all keepers are down. list may be nil or expired.
func (r *Router) Replaced(list *List) bool {
	changed := r.cfg.Gate.Changed()
	g := r.current()
	if list == nil || g.leased() {
		return false
	}
	asked := map[*replica]*question{}
	for i := range list.Servers {
		s := &list.Servers[i]
		if s.Address == g.primary.Address || !s.Recorded && s.Unfit != "" {
			continue
		}
		switch p := g.replica(s); {
		case p.answers():
			asked[p] = p.poller.join(nil, false)
		case p.due():
			p.poller.join(nil, false) // for later reads
		}
	}
	timer := time.NewTimer(questionTimeout)
	defer timer.Stop()
	for p, q := range asked {
		select {
		case <-q.done:
		case <-changed:
			return r.Replaced(list)
		case <-timer.C:
			return promoted(asked)
		}
		if p.isWritable(q) {
			return true
		}
	}
	return false
}

// promoted reports whether one of the servers that have answered so far is writable.
func promoted(asked map[*replica]*question) bool {
	for p, q := range asked {
		select {
		case <-q.done:
			if p.isWritable(q) {
				return true
			}
		default:
		}
	}
	return false
}

func (p *replica) isWritable(q *question) bool {
	return q.err == nil && q.sample.serverID == p.serverID && !q.sample.readOnly
}
