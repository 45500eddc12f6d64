package serviceaddress

import (
	"fmt"
	"net"
	"net/netip"
	"time"
)

// For how long no rival may answer before this host takes the address.
const (
	quietAtFirst = 3 * time.Second  // none has ever answered; outlasts a move within another fleet
	quietOnLink  = 15 * time.Second // another machine was heard meanwhile
	quietAlone   = time.Minute      // nothing shows that this host's link works
	// linkMargin keeps a frame at either end of a gap from counting as heard within it.
	linkMargin = 2 * time.Second
	maxFriends = 16 * maxPeers
)

// rival follows a machine outside the fleet that answers for the service address.
type rival struct {
	friends map[mac]bool // of this host and its peers
	last    mac          // that has answered; zero: none
	quiet   time.Duration
	linked  time.Duration // quiet when a machine outside the fleet was first heard; 0: none was
}

// hear takes the claims of one round, and reports whether a rival has answered.
func (r *rival) hear(ip netip.Addr, ps peers, claims []claim) (answered bool) {
	r.quiet += tick
	for _, c := range claims {
		if ps[c.ip].isKnown() && len(r.friends) < maxFriends {
			r.friends[c.mac] = true
		}
	}
	if r.friends[r.last] { // a peer that the keepers have named only now
		r.last = mac{}
	}
	for _, c := range claims {
		switch {
		case r.friends[c.mac]:
		case c.ip == ip:
			r.last, r.quiet, r.linked, answered = c.mac, 0, 0, true
		case r.linked == 0 && r.quiet >= linkMargin:
			r.linked = r.quiet
		}
	}
	return answered
}

func (r *rival) isGone() bool {
	if r.last == (mac{}) {
		return r.quiet >= quietAtFirst
	}
	return r.quiet >= quietAlone || r.linked > 0 && r.quiet >= max(quietOnLink, r.linked+linkMargin)
}

// fault is nil if no rival has answered.
func (r *rival) fault() error {
	if r.last == (mac{}) {
		return nil
	}
	return fmt.Errorf("%w at %s, outside this fleet: switch the original site off, and the address comes here within %.0f s",
		errInUse, net.HardwareAddr(r.last[:]), quietAlone.Seconds())
}

// yields reports whether this host must leave the address to a rival in this round. It ends a keepalived that meets one.
func (p *post) yields(ordered bool) (bool, error) {
	if !ordered || p.conn == nil {
		return false, p.neighbours.close()
	}
	if !p.neighbours.isOpen() {
		own, err := p.neighbours.open(p.seat)
		if err != nil || !p.neighbours.isOpen() {
			return err != nil && p.k == nil, err
		}
		p.rival = rival{friends: own}
	}
	answered := p.rival.hear(p.ip, p.peers, p.neighbours.claims())
	if answered && p.k != nil {
		p.k.kill() // a stop would tell a peer to take the address at once
		err := p.k.close()
		p.k, p.role, p.held = nil, off, 0
		if err != nil {
			return true, err
		}
	}
	if err := p.neighbours.ask(p.ip, p.peers.that(peer.isKnown)); err != nil {
		p.rival.quiet, p.rival.linked = 0, 0
		return p.k == nil, err
	}
	if p.k != nil || p.rival.isGone() {
		return false, nil
	}
	return true, p.rival.fault()
}
