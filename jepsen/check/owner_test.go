package check

import (
	"testing"
	"time"
)

func TestOneOwner(t *testing.T) {
	var (
		a, sawA = OwnerOp{Login: "a", Epoch: 1}, OwnerOp{Kind: SawOwner, Login: "a", Epoch: 1}
		b, sawB = OwnerOp{Login: "b", Epoch: 2}, OwnerOp{Kind: SawOwner, Login: "b", Epoch: 2}
		closeA  = OwnerOp{Kind: HungUp, Login: "a"}
		fragile = OwnerOp{Login: "a", Epoch: 1, Fragile: true}
		maybeB  = OwnerOp{Kind: MaybeLoggedIn, Login: "b"}
		maybeC  = OwnerOp{Kind: MaybeLoggedIn, Login: "c"}
		offline = OwnerOp{Kind: SawOwner}
	)
	for name, c := range map[string]struct {
		ok  bool
		ops []OwnerOp
	}{
		"takeover":                         {true, []OwnerOp{offline, a, sawA, b, closeA, sawB}},
		"a close takes time":               {true, []OwnerOp{a, closeA, sawA, offline}},
		"a node dies":                      {true, []OwnerOp{fragile, sawA, offline}},
		"an unanswered login lands late":   {true, []OwnerOp{maybeB, a, sawA, sawB, offline}},
		"an unanswered login lands unseen": {true, []OwnerOp{maybeC, a, sawA, offline}},
		"an unanswered login lands twice":  {false, []OwnerOp{maybeC, a, sawA, offline, b, offline}},
		"a late close ends the successor":  {false, []OwnerOp{a, b, sawB, closeA, offline}},
		"a dead node ends the successor":   {false, []OwnerOp{fragile, b, sawB, offline}},
		"the old owner stays":              {false, []OwnerOp{a, b, sawA}},
		"an ended login returns":           {false, []OwnerOp{a, closeA, offline, sawA}},
		"the epoch falls":                  {false, []OwnerOp{b, a, sawA}},
		"nothing was read":                 {false, []OwnerOp{a, b}},
	} {
		for i := range c.ops {
			c.ops[i].Call, c.ops[i].Return = time.Duration(2*i), time.Duration(2*i+1)
		}
		if v := OneOwner(c.ops); v.OK != c.ok {
			t.Errorf("%s: %+v, want OK = %v", name, v, c.ok)
		}
	}
}
