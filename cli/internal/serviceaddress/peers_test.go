package serviceaddress

import (
	"net/netip"
	"testing"
	"time"
)

var serviceIP, first, second = netip.MustParseAddr("10.0.0.100"), netip.MustParseAddr("10.0.0.21"), netip.MustParseAddr("10.0.0.22")

func TestHolderYieldsOnlyToALastinglyFitterSpare(t *testing.T) {
	type span struct {
		length time.Duration
		own    byte
		other  *greeting // nil: silent
	}
	ready, unready := &greeting{fitness: 2, role: standsBy}, &greeting{fitness: 1, role: standsBy}
	for name, c := range map[string]struct {
		spans []span
		want  bool
	}{
		"all are ready":                   {[]span{{time.Minute, 2, ready}}, false},
		"leases end and return in turn":   {[]span{{3 * time.Second, 1, ready}, {time.Minute, 1, unready}, {3 * time.Second, 1, ready}}, false},
		"the fitter host falls silent":    {[]span{{time.Second, 1, ready}, {time.Minute, 1, nil}}, false},
		"the fitter host runs no VRRP":    {[]span{{time.Minute, 1, &greeting{fitness: 2, role: off}}}, false},
		"only the holder has no lease":    {[]span{{patience, 1, ready}}, true},
		"the holder lacks one host group": {[]span{{patience, 2, &greeting{fitness: 3, role: standsBy}}}, true},
	} {
		ps, yields := peers{}, false
		for _, s := range c.spans {
			for range s.length / tick {
				if s.other != nil {
					ps.hear(second, *s.other)
				}
				ps.age(s.own)
				yields = yields || ps.any(peer.outranks)
			}
		}
		if yields != c.want {
			t.Errorf("%s: the holder yields: %v", name, yields)
		}
	}
}

func TestPriorities(t *testing.T) {
	ps, below := peers{}, 0
	ps.know(first)
	for _, c := range []struct{ held, inTouch time.Duration }{
		{time.Second, tick}, // a spare that took the address during its own gap
		{time.Hour, tick},   // a holder that was cut off, or whose only peer was
		{tick, time.Hour},   // its successor
		{time.Hour, time.Hour},
	} {
		for fitness := range byte(3) {
			for _, own := range []netip.Addr{second, first} {
				got := ps.priority(own, greeting{fitness: fitness}, c.held, c.inTouch)
				if got <= below || got > 253 {
					t.Errorf("%s with fitness %d after %v: %d, after %d", own, fitness, c, got, below)
				}
				below = got
			}
		}
	}
}

func TestHostOfThePrimaryTakesAFreeAddressLast(t *testing.T) {
	primary, replica := greeting{fitness: 2, role: standsBy, besidePrimary: true}, greeting{fitness: 2, role: standsBy}
	atFirst, atSecond := peers{}, peers{}
	atFirst.know(second)
	atFirst.hear(second, replica)
	atSecond.know(first)
	atSecond.hear(first, primary)
	if p, r := atFirst.priority(first, primary, 0, time.Hour), atSecond.priority(second, replica, 0, time.Hour); p >= r {
		t.Errorf("the primary's host has the priority %d, and the replica's %d", p, r)
	}
}

func TestIsHostOf(t *testing.T) {
	for ip, want := range map[string]bool{"10.0.0.1": true, "10.0.0.254": true, "10.0.0.0": false, "10.0.0.255": false, "10.0.1.5": false, "fd00::5": false} {
		if got := isHostOf(netip.PrefixFrom(first, 24), netip.MustParseAddr(ip)); got != want {
			t.Errorf("%s: %v", ip, got)
		}
	}
}

func FuzzDecodeGreeting(f *testing.F) {
	f.Add(greeting{fitness: 2, role: holds}.encode(serviceIP))
	f.Add([]byte{0x31, 200, 171, 1, 0, 50, 0, 0, 10, 0, 0, 100})
	f.Fuzz(func(t *testing.T, packet []byte) {
		g, ok := decodeGreeting(packet, serviceIP)
		if again, _ := decodeGreeting(g.encode(serviceIP), serviceIP); again != g {
			t.Errorf("%v becomes %v", g, again)
		}
		if _, other := decodeGreeting(packet, first); ok && other {
			t.Error("it counts for another address too")
		}
	})
}
