package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestGrantsOnSlowDisk: one answer changes the files of 200 groups, and the next heartbeat is still on time.
func TestGrantsOnSlowDisk(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var groups []string
		var grants []api.Grant
		for i := range 200 {
			g := grant(stamp(1, api.StepIdle), 0, 0, fmt.Sprint("127.0.0.1:", i+1), true)
			g.HostGroup = fmt.Sprint("g", i)
			groups, grants = append(groups, fmt.Sprintf("%s %s 127.0.0.2:%d", g.HostGroup, g.Primary.Address, i+1)), append(grants, g)
		}
		r := newRig(t)
		ok(t, r.push("1.0.0", document("", groups...)))
		var all []*group
		for _, grant := range grants {
			g, err := r.group(grant.HostGroup)
			ok(t, err)
			g.save = func(groupState) error { <-time.After(20 * time.Millisecond); return nil }
			all = append(all, g)
		}
		began := time.Now()
		ok(t, r.hear(grants...))
		if took := time.Since(began); took > defaultBeat {
			t.Errorf("the answer took %v", took)
		}
		for _, g := range all {
			if _, open, _ := g.gate.Current(); !open {
				t.Errorf("%s is held", g.name)
			}
		}
	})
}
