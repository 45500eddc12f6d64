package sites_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// promotesEvents wants the events that start, and those that stay off, in the plan and in the agent's grant.
func (f *fleet) promotesEvents(request site.PromoteRequest, start, off string) {
	f.t.Helper()
	plan := f.plan(api.SitePromote, request)
	if start != "" {
		mentions(f.t, plan.Steps, "enabled here: "+start)
	}
	if off != "" {
		mentions(f.t, plan.Warnings, ": "+off+"; to start one, run ALTER EVENT")
	}
	f.await("it writes", f.writes.Load)
	time.Sleep(time.Second) // simulated: a heartbeat
	if got := strings.Join(f.now().woken, ", "); got != start {
		f.t.Errorf("the agent is to enable %q, want %q", got, start)
	}
}

func TestEventsOfAnOutsideSource(t *testing.T) {
	for name, c := range map[string]struct {
		looks      string // the scheduler and the enabled events, from the request to follow to the cut-over
		start, off string
	}{
		"never ran":              {"OFF a|OFF a b", "", "a, b"},
		"no scheduler":           {"DISABLED a b", "", "a, b"},
		"stopped for the move":   {"ON a b|OFF a b", "a, b", ""},
		"created after the copy": {"ON a|ON a b|OFF a b", "a, b", ""},
		"created after the stop": {"ON a|OFF a|OFF a b", "a", "b"},
		"disabled meanwhile":     {"ON a b|OFF a", "a", ""},
		"unreadable meanwhile":   {"ON a b||OFF a b", "a, b", ""},
	} {
		for way, request := range map[string]site.PromoteRequest{"planned": promote, "forced": promoteLost} {
			t.Run(name+"/"+way, func(t *testing.T) {
				simnet.Bubble(t, func(t *testing.T) {
					f := start(t, "2", 1)
					f.set(func() { f.clients = api.ClientView{Asleep: []string{"a", "b"}} })
					for i, look := range strings.Split(c.looks, "|") {
						scheduler, events, _ := strings.Cut(look, " ")
						f.set(func() { f.found.Scheduler, f.found.Events = scheduler, strings.Fields(events) })
						if i == 0 {
							warnings := f.plan(api.SiteFollow, outside("old:3306", "p")).Warnings
							if !slices.Contains(warnings, "this group's own scheduled events stop: shop.nightly") || (len(warnings) == 1) != (scheduler == "ON") {
								t.Errorf("the warnings of site follow: %q", warnings)
							}
						}
						time.Sleep(6 * time.Second) // simulated: the next look
					}
					f.set(func() { f.found.ReadOnly, f.found.Still = true, true })
					if request.SourceLost {
						f.set(func() { f.found.Version = "" })
					}
					f.promotesEvents(request, c.start, c.off)
				})
			})
		}
	}
}

func TestEventsOfAnotherFleet(t *testing.T) {
	for way, request := range map[string]site.PromoteRequest{"planned": promote, "forced": promoteLost} {
		t.Run(way, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				a, b := start(t, "1", 1), start(t, "2", 1)
				mainHas := func(scheduler string, events ...string) {
					a.set(func() {
						a.clients = api.ClientView{Events: events, Settings: map[string]string{"event_scheduler": scheduler}}
					})
					time.Sleep(3 * time.Second) // simulated: a heartbeat and a call
				}
				b.set(func() { b.clients = api.ClientView{Asleep: []string{"ran", "forgotten"}} })
				mainHas("OFF", "forgotten")
				mentions(t, b.plan(api.SiteFollow, a.invite()).Warnings, "forgotten")
				settled(a, b)
				mainHas("ON", "ran")
				mainHas("OFF", "ran", "forgotten")
				if request.SourceLost {
					sever(true, a, b)
					b.set(func() { b.found.Version = "" })
				}
				b.promotesEvents(request, "ran", "forgotten")
			})
		})
	}
}
