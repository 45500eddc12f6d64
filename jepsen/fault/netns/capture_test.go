package netns

import (
	"net/netip"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fault"
)

func TestCaptureSeesBothDirectionsOfItsOwnBridge(t *testing.T) {
	need(t, fault.TierA)
	b, err := NewBridge(Config{Nodes: 2})
	made(t, b, err)
	other, err := NewBridge(Config{Nodes: 2, Subnet: 1})
	made(t, other, err)
	seen := map[netip.Addr]string{}
	capture, err := b.Capture(func(s Segment) { seen[s.From.Addr()] = string(s.Data) })
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []*Bridge{b, other} {
		if err := call(dialed(t, n, 0, echo(t, n, 1)), "marker", patience); err != nil {
			t.Error(err)
		}
	}
	if err := capture.Close(); err != nil {
		t.Fatal(err)
	}
	if len(seen) != 2 || seen[b.Addr(0)] != "marker" || seen[b.Addr(1)] != "marker" {
		t.Errorf("the capture has %q", seen)
	}
}
