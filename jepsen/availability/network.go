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

// network lets each strike break its own links, although the lab has one set of rules.
type network struct {
	lab   *hosts.Lab
	delay time.Duration // of each packet

	mu     sync.Mutex
	faults map[*strike]linkFault
}

// set replaces a strike's fault. Nil heals its links.
func (n *network) set(k *strike, f linkFault) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults[k] = f
	if f == nil {
		delete(n.faults, k)
	}
	return n.lab.Shape(n.rule)
}

func (n *network) rule(from, to string) fault.Rule {
	rule := fault.Rule{Delay: n.delay}
	for k, f := range n.faults {
		if slices.Contains(k.hosts, from) || slices.Contains(k.hosts, to) {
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
