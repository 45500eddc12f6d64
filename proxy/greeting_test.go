package proxy

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// TestGreeting: clients are greeted as the primary of the first host group greets, from the first probe on, after a
// switch, and after a start that reaches no server.
func TestGreeting(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		greets := func(g mysql.ServerGreeting) string {
			address, _ := datasource(t, func(cfg *mysql.Config) { cfg.ServerVersion, cfg.Collation = g.Version, g.Collation })
			return address
		}
		older, newer := mysql.ServerGreeting{Version: "5.5.5-10.11.14-MariaDB", Collation: 8}, mysql.ServerGreeting{Version: "11.8.3-MariaDB", Collation: 45}
		a, b, c := greets(older), greets(newer), greets(mysql.ServerGreeting{Version: "8.0.36", Collation: 255})
		r := newRig(t)
		if got := r.Greeting(); got != (mysql.ServerGreeting{}) {
			t.Errorf("before any configuration: %+v", got)
		}
		stop := r.probing()
		ok(t, r.push("1.0.0", document("", "orders "+a+" "+b, "another "+c)))
		eventually(t, "greeted as the first group's primary", func() bool { return r.Greeting() == older })
		ok(t, r.hear(grant(stamp(2, api.StepIdle), 2, 1, b, true)))
		eventually(t, "greeted as the new primary", func() bool { return r.Greeting() == newer })
		ok(t, r.hear(grant(stamp(2, api.StepIdle), 2, 1, b, true)))
		stop()
		r = r.restart()
		if got := r.Greeting(); got != newer {
			t.Errorf("after a start without a server: %+v, want %+v", got, newer)
		}
	})
}

// TestGreetingOfMixedGroups: a client of any group must find at its server what the greeting has promised.
func TestGreetingOfMixedGroups(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		greets := func(g mysql.ServerGreeting) string {
			address, _ := datasource(t, func(cfg *mysql.Config) { cfg.Greeting = func() mysql.ServerGreeting { return g } })
			return address
		}
		a, b := greets(mysql.ServerGreeting{Version: "9.7.4", QueryAttributes: true}), greets(mysql.ServerGreeting{Version: "11.8.3-MariaDB", Extended: 0xff})
		r := newRig(t)
		defer r.probing()()
		ok(t, r.push("1.0.0", document("", "orders "+a)))
		eventually(t, "query attributes are offered", func() bool { return r.Greeting().QueryAttributes })
		ok(t, r.push("1.0.1", document("", "orders "+a, "another "+b)))
		eventually(t, "only what both have is offered", func() bool { return r.Greeting() == mysql.ServerGreeting{Version: "9.7.4"} })
	})
}

// TestFirstGreetingHasThePrimarysFlags: no client is greeted before the first probe, and flags that the groups dispute have their default.
func TestFirstGreetingHasThePrimarysFlags(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		greets := func(g mysql.ServerGreeting) string {
			address, _ := datasource(t, func(cfg *mysql.Config) { cfg.Greeting = func() mysql.ServerGreeting { return g } })
			return address
		}
		first := mysql.ServerGreeting{Version: "11.8.3-MariaDB", NoAutocommit: true, NoBackslashEscapes: true, ANSIQuotes: true}
		second := mysql.ServerGreeting{Version: first.Version, NoBackslashEscapes: true}
		a, b := greets(first), greets(second)
		r := newRig(t)
		defer r.probing()()
		ok(t, r.push("1.0.0", document("", "orders "+a)))
		r.AwaitGreeting(t.Context())
		if r.Greeting() != first {
			t.Errorf("the first greeting is %+v", r.Greeting())
		}
		ok(t, r.push("1.0.1", document("", "orders "+a, "another "+b)))
		r.AwaitGreeting(t.Context())
		if r.Greeting() != second {
			t.Errorf("the greeting of both groups is %+v", r.Greeting())
		}
		if g, _ := r.LookupGroup("orders"); g.Greeting == nil || *g.Greeting != first {
			t.Errorf("the first group's own greeting is %+v", g.Greeting)
		}
	})
}

// TestGreetingOfAnUnreachableGroup: before any server has answered, the greeting follows the group's flavour.
func TestGreetingOfAnUnreachableGroup(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		ok(t, r.push("1.0.0", strings.Replace(docAB, "    write:", "    flavor: mysql\n    write:", 1)))
		if got := r.Greeting(); got != unseenMySQL {
			t.Errorf("the greeting is %+v", got)
		}
		if g, _ := r.LookupGroup("orders"); g.Flavor != api.FlavorMySQL || g.User == "" {
			t.Errorf("the data plane gets the flavour %q and the account %q", g.Flavor, g.User)
		}
	})
}
