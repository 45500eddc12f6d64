package fleet

import "github.com/zerokeeper/zero/fsm"

// EndDrain withholds a switch's further drain leases from all processes of a proxy, so that ProxyLeft reaches zero within W (R46).
func (l *Leases) EndDrain(p *fsm.Proxy, s *fsm.Switch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.undrained == nil {
		l.undrained = map[granted]string{}
	}
	l.undrained[granted{proxyHolder(p.Cluster, p.Name()), s.Group}] = s.ID
}

// drainEnded reports whether EndDrain was called in a group's open switch. The caller holds mu.
func (l *Leases) drainEnded(proxy string, g *fsm.HostGroup) bool {
	return l.undrained[granted{proxyHolder(g.Cluster, proxy), g.Name}] == g.OpenSwitch
}
