package main

import (
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/suites/hosts"
)

// roundTrip is added between any two hosts, also the application's.
const roundTrip = time.Millisecond

// linkFault gives the share of packets that are lost from one host to another. It is applied to both directions.
type linkFault func(a, b string) float64

// amongServers is the fault without the application's links.
func (f linkFault) amongServers(a, b string) float64 {
	if a == hosts.Applications || b == hosts.Applications {
		return 0
	}
	return f(a, b)
}

// network lets each side break its own links, although the lab has one set of rules.
type network struct {
	lab *hosts.Lab

	mu     sync.Mutex
	faults map[*side]linkFault
}

// set replaces a side's fault. Nil heals its links.
func (n *network) set(d *side, f linkFault) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults[d] = f
	return n.lab.Shape(n.rule)
}

func (n *network) rule(from, to string) fault.Rule {
	rule := fault.Rule{Delay: roundTrip / 2}
	for d, f := range n.faults {
		own := slices.Contains(d.hosts, from) || slices.Contains(d.hosts, to)
		if own && f != nil {
			rule.Loss = max(rule.Loss, f(from, to), f(to, from))
		}
	}
	return rule
}

// around loses a share of the packets on every link of some hosts.
func around(share float64, names ...string) linkFault {
	return func(a, _ string) float64 {
		if slices.Contains(names, a) {
			return share
		}
		return 0
	}
}

// between loses all packets on one link.
func between(one, other string) linkFault {
	return func(a, b string) float64 {
		if a == one && b == other {
			return 1
		}
		return 0
	}
}
