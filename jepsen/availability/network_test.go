package main

import "testing"

func TestFaultStaysOnItsLinks(t *testing.T) {
	fleet, plain := &strike{side: &side{hosts: []string{"a", "b", "c"}}}, &strike{side: &side{hosts: []string{"p"}}}
	n := network{delay: roundTrip / 2, faults: map[*strike]linkFault{fleet: between("a", "b"), plain: around(0.2, "p")}}
	for link, want := range map[[2]string]float64{{"a", "b"}: 1, {"b", "a"}: 1, {"a", "c"}: 0, {"app", "a"}: 0, {"app", "p"}: 0.2, {"p", "app"}: 0.2} {
		if got := n.rule(link[0], link[1]); got.Loss != want || got.Delay != roundTrip/2 {
			t.Errorf("%v: %+v, want the delay and a loss of %v", link, got, want)
		}
	}
}
