package proxy

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/markers"
)

func TestMarkersOfReplicas(t *testing.T) {
	good, bad := attempt{replay: true, checked: true}, attempt{replay: true, checked: true, markers: markers.Missing}
	silent, stale := bad, good
	silent.checked, stale.outdated = false, true
	type round struct {
		a, b          attempt
		owed, applied uint64 // 0: unknown
		want          string
	}
	const ofReplica, ofPrimary = "a failover to " + addrB + " can give errors to user app", "a failover can"
	for name, test := range map[string]struct {
		rounds    []round
		observers []string
		switchAt  int
	}{
		"damage and repair": {rounds: []round{{good, bad, 5, 5, ""}, {good, bad, 5, 5, ofReplica}, {stale, bad, 6, 5, ofReplica}, {good, good, 6, 6, ""}}},
		"damage under load": {rounds: []round{{good, bad, 5, 4, ""}, {good, bad, 7, 6, ""}, {good, bad, 9, 8, ofReplica}}},
		"lag":               {rounds: []round{{good, bad, 5, 4, ""}, {good, bad, 5, 4, ""}, {good, bad, 5, 5, ""}, {good, good, 5, 5, ""}}},
		"unknown positions": {rounds: []round{{good, bad, 0, 5, ""}, {good, bad, 5, 0, ""}, {good, bad, 5, 5, ""}, {good, bad, 5, 5, ofReplica}}},
		"unreachable":       {rounds: []round{{good, bad, 5, 5, ""}, {good, silent, 5, 5, ""}}},
		"dropped on both":   {rounds: []round{{good, bad, 5, 5, ""}, {stale, bad, 5, 5, ""}, {bad, bad, 5, 5, ofPrimary}}},
		"observer":          {rounds: []round{{good, bad, 5, 5, ""}, {good, bad, 5, 5, ""}}, observers: []string{addrB}},
		"switch":            {rounds: []round{{good, bad, 5, 4, ""}, {good, bad, 5, 5, ""}, {good, bad, 5, 5, ofPrimary}}, switchAt: 1},
	} {
		r, primary, l := replicaMarkers{}, addrA, userLogin{name: "app", user: "app"}
		for i, now := range test.rounds {
			r.position = func(address string) gtid.Set {
				if n := map[string]uint64{addrA: now.owed, addrB: now.applied}[address]; n > 0 {
					return gtid.PositionOf(gtid.ID{Server: 1, Seq: n})
				}
				return gtid.Unknown(nil)
			}
			if i > 0 && i == test.switchAt {
				primary = addrB
			}
			attempts := map[userLogin]attempt{l.on(addrA): now.a, l.on(addrB): now.b}
			r.review(primary, test.observers, attempts)
			got := append(markerFindings("c", "orders", primary, attempts), r.findings("orders", attempts)...)
			if len(got) != min(len(now.want), 1) || len(got) == 1 && !strings.Contains(got[0].Text, now.want) {
				t.Errorf("%s, round %d: %+v, want %q", name, i, got, now.want)
			}
			r.review(primary, test.observers, attempts)
			if now.want == "" && r.findings("orders", attempts) != nil {
				t.Errorf("%s, round %d: a finding without new logins", name, i)
			}
		}
	}
}
