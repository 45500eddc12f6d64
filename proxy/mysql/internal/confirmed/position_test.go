package confirmed

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPosition(t *testing.T) {
	var p Position
	a, b := gate.Primary{Address: "a"}, gate.Primary{Address: "b", Generation: 1}
	want := func(when, era, position string, partial bool) {
		t.Helper()
		if got := p.Report(); got != (api.Confirmed{Era: era, Position: position, Partial: partial}) {
			t.Errorf("%s: %+v", when, got)
		}
	}
	p.Begin(a).Logged("0-1-5")
	want("before a grant", "", "", false)

	p.Follow(a, api.Confirmed{Era: "1", Position: "0-1-7,3-1-2"})
	for _, id := range []string{"0-1-9", "0-1-8", "4-1-1"} {
		p.Begin(a).Logged(id)
	}
	p.Begin(b).Logged("0-2-50")
	p.Follow(a, api.Confirmed{Era: "1"})
	p.Follow(a, api.Confirmed{})
	want("under a new leader, and an older one", "1", "0-1-9,3-1-2,4-1-1", false)

	running := p.Begin(a)
	p.Follow(a, api.Confirmed{Era: "2"})
	running.Logged("0-1-10")
	p.Open(a, "1")
	want("after a late OK and a late order", "2", "", false)

	p.Open(b, "3")
	running = p.Begin(b)
	new(p.Begin(b)).Untold()
	running.Logged("0-2-1")
	want("beside an untold commit", "3", "0-2-1", true)
	p.Begin(b).Logged("0-2-3")
	want("after it", "3", "0-2-3", false)

	for domain := range maxDomains + 1 {
		p.Begin(b).Logged(fmt.Sprintf("%d-2-4", domain))
	}
	if got := p.Report(); !got.Partial || strings.Count(got.Position, ",") != maxDomains-1 {
		t.Errorf("with too many domains: %+v", got)
	}
}
