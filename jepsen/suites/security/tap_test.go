package security

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// overlap is how much of a flow the tap keeps, so that it finds a marker that two packets share.
const overlap = 64

// tlsHandshake begins both directions of a TLS connection.
var tlsHandshake = []byte{0x16, 0x03}

type flow struct{ from, to netip.AddrPort }

// port returns that end's port which is among the ports, or 0.
func (f flow) port(ports ...uint16) uint16 {
	for _, end := range []netip.AddrPort{f.from, f.to} {
		if slices.Contains(ports, end.Port()) {
			return end.Port()
		}
	}
	return 0
}

// tap is what an eavesdropper on the bridge learns. Read it after the capture has ended.
type tap struct {
	markers []string
	found   map[string]flow // the first flow that showed each marker
	plain   []flow          // on zero's own ports, and not begun with a TLS handshake
	bytes   map[uint16]int  // by the server's port
	tails   map[flow][]byte
}

func newTap(markers ...string) *tap {
	return &tap{markers: markers, found: map[string]flow{}, bytes: map[uint16]int{}, tails: map[flow][]byte{}}
}

func (t *tap) see(s netns.Segment) {
	f := flow{s.From, s.To}
	if f.port(fleet.KeeperHTTPPort, fleet.ProxyHTTPPort, fleet.AgentHTTPPort) != 0 {
		return // the test's own probes and scrapes
	}
	t.bytes[f.port(fleet.KeeperPort, fleet.PeerPort, fleet.ServerPort, fleet.ProxyPort)] += len(s.Data)
	tail, begun := t.tails[f]
	if !begun { // a clone names its protocol before the handshake
		if s.Data = bytes.TrimPrefix(s.Data, []byte(clone.FleetPrefix)); len(s.Data) == 0 {
			return
		}
	}
	if !begun && f.port(fleet.KeeperPort, fleet.PeerPort) != 0 && !bytes.HasPrefix(s.Data, tlsHandshake) {
		t.plain = append(t.plain, f)
	}
	text := append(tail, s.Data...)
	for _, marker := range t.markers {
		if _, known := t.found[marker]; !known && bytes.Contains(text, []byte(marker)) {
			t.found[marker] = f
		}
	}
	t.tails[f] = bytes.Clone(text[max(len(text)-overlap, 0):])
}

func TestTapFindsAMarkerThatTwoPacketsShare(t *testing.T) {
	tap, keeper := newTap(rowMarker), netip.AddrPortFrom(netip.IPv4Unspecified(), fleet.KeeperPort)
	for _, part := range []string{rowMarker[:5], rowMarker[5:]} {
		tap.see(netns.Segment{To: keeper, Data: []byte(part)})
	}
	if len(tap.found) != 1 || len(tap.plain) != 1 {
		t.Errorf("found %v, in the plain flows %v", tap.found, tap.plain)
	}
}
