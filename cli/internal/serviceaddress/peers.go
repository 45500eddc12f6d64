package serviceaddress

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// tick is the pause between two rounds. Times are counted in rounds, so that a stalled host ends none of them.
	tick = 200 * time.Millisecond
	// heardFor is how long a greeting counts.
	heardFor = time.Second
	// knownFor is how long a host that is neither heard nor named stays a peer.
	knownFor = time.Hour
	// patience is how long another proxy must be fitter than the holder's. Leases end and return at slightly different times.
	patience = 5 * time.Second
	// rejoined is how long after a gap two holders may take to hear each other's keepalived.
	rejoined = 2 * time.Second
	maxPeers = 64
)

// role is what a host's keepalived does.
type role byte

const (
	off role = iota
	standsBy
	holds
)

type greeting struct {
	fitness       byte
	role          role
	besidePrimary bool
}

func (g greeting) encode(ip netip.Addr) []byte {
	address := ip.As16()
	packet := append([]byte{0x30, 0, g.fitness, 0, byte(g.role), 0, 0, 0}, address[:]...)
	if g.besidePrimary {
		packet[5] = 1
	}
	return packet
}

// decodeGreeting accepts only greetings about ip. A later release may append to them.
func decodeGreeting(packet []byte, ip netip.Addr) (_ greeting, ok bool) {
	if len(packet) < 24 || packet[0] != 0x30 || packet[1] != 0 || [16]byte(packet[8:24]) != ip.As16() {
		return greeting{}, false
	}
	return greeting{packet[2], role(packet[4]), packet[5] == 1}, true
}

// peer has the times that are left, and for how long it has been fitter than this host.
type peer struct {
	greeting
	heard, known, fitter time.Duration
}

// peers are the other hosts in the network of a service address.
type peers map[netip.Addr]peer

func (ps peers) know(ip netip.Addr) {
	if p, ok := ps[ip]; ok || len(ps) < maxPeers {
		p.known = knownFor
		ps[ip] = p
	}
}

func (ps peers) hear(ip netip.Addr, g greeting) {
	ps.know(ip)
	if p, ok := ps[ip]; ok {
		p.greeting, p.heard = g, heardFor
		ps[ip] = p
	}
}

// age ends a round in which this host's proxy had that fitness.
func (ps peers) age(fitness byte) {
	for ip, p := range ps {
		p.heard, p.known, p.fitter = max(p.heard-tick, 0), p.known-tick, p.fitter+tick
		if p.heard == 0 {
			p.greeting = greeting{}
		}
		if !p.isSpare() || p.fitness <= fitness {
			p.fitter = 0
		}
		ps[ip] = p
	}
	maps.DeleteFunc(ps, func(_ netip.Addr, p peer) bool { return p.known <= 0 })
}

func (p peer) isKnown() bool  { return p.known > 0 }
func (p peer) isHeard() bool  { return p.heard > 0 }
func (p peer) isHolder() bool { return p.role == holds }
func (p peer) isSpare() bool  { return p.role != off && p.fitness > 0 }
func (p peer) outranks() bool { return p.fitter >= patience }

// that lists the matching peers in order.
func (ps peers) that(match func(peer) bool) []netip.Addr {
	all := slices.SortedFunc(maps.Keys(ps), netip.Addr.Compare)
	return slices.DeleteFunc(all, func(ip netip.Addr) bool { return !match(ps[ip]) })
}

func (ps peers) any(match func(peer) bool) bool { return len(ps.that(match)) > 0 }

// priority decides who takes a free address: a host whose proxy can write. Its place among its peers keeps two from taking it
// at the same moment. A host with a primary comes last.
//
// It also decides which of two holders keeps the address after a gap: the one that the clients have been using. That is the one
// that has kept hearing a peer, then the established one. Fitness comes last, because a gap at the primary lowers everyone else's.
func (ps peers) priority(own netip.Addr, g greeting, held, inTouch time.Duration) int {
	place := 0
	for ip, p := range ps {
		if alike := p.besidePrimary == g.besidePrimary; p.isKnown() && (alike && ip.Less(own) || !alike && g.besidePrimary) {
			place++
		}
	}
	fit, early, claim := int(min(g.fitness, 2)), max(3-place, 0), 0
	if held > 0 && inTouch >= rejoined {
		claim += 2
	}
	if held >= patience {
		claim++
	}
	if claim == 0 {
		return 10 + 80*fit + 10*early
	}
	return 200 + 12*claim + 4*fit + early
}
