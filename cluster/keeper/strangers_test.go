package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

var reporting = api.Datasource{Address: "reports:3306", ServerID: "9"}

// sees makes the primary's agent report its sessions.
func (f *rig) sees(seen api.Acknowledgers) {
	f.agents[0].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Acknowledgers = &seen } })
	f.agents[0].beat()
}

// R28: the record keeps a stranger until a recorded replica covers it. Meanwhile no failover is called lossless.
func TestStrangerRefusesFailover(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"it acknowledges", "it has stopped", "a replica covers it"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.recordsReceived()
				f.sees(api.Acknowledgers{Surplus: 1, Unrecorded: []api.Datasource{reporting}, Position: "0-1-99"})
				if name != "it acknowledges" {
					f.sees(api.Acknowledgers{Position: "0-1-120"})
				}
				if mark := f.state().Group("orders").Stranger; !strings.Contains(mark.Hosts, reporting.Address) {
					t.Fatalf("the mark is %+v", mark)
				}
				if name == "a replica covers it" {
					f.agents[1].set(func(a *actor) { a.received = "0-1-120" })
					eventually(t, "the mark is cleared", func() bool {
						f.agents[0].beat()
						f.agents[1].beat()
						return !f.state().Group("orders").Stranger.Marked()
					})
				}
				f.agents[0].set(func(a *actor) { a.dead, a.says = true, nil })
				f.agents[0].beat()
				s := f.ended(f.failOver(api.AnyIndex, ""))
				if name == "a replica covers it" {
					wantStates(t, s, wayDone...)
					return
				}
				if s.Code != api.MayLoseWrites || !strings.Contains(s.Error, reporting.Address) {
					t.Fatalf("the lossless failover ended with %d %s", s.Code, s.Error)
				}
				f.cooldown()
				s = f.ended(f.failOver(api.AnyIndex, api.PolicyAvailable))
				wantStates(t, s, wayDone...)
				if !strings.Contains(s.MayBeLost, reporting.Address) || f.state().Group("orders").Stranger != (fsm.Stranger{}) {
					t.Errorf("may be lost: %q; the mark is %+v", s.MayBeLost, f.state().Group("orders").Stranger)
				}
			})
		})
	}
}

// R37: after semi-sync was off, a lossless failover needs all that the primary had when semi-sync was on again.
func TestSemiSyncOffRefusesFailover(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		onAgainAt string
		code      api.Code
	}{
		"it is still off":     {"", api.MayLoseWrites},
		"no replica has all":  {"0-1-120", api.MayLoseWrites},
		"a replica covers it": {"0-1-99", api.OK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.recordsReceived()
				reports := func(position string, stillOff bool) {
					f.agents[0].set(func(a *actor) {
						a.says = func(b *api.AgentHeartbeatRequest) {
							b.Released, b.SemiSync.WasOff, b.SemiSync.StillOff = position, true, stillOff
							b.Acknowledgers = &api.Acknowledgers{Position: "0-1-98"}
						}
					})
					f.agents[0].beat()
				}
				reports("0-1-98", true)
				reports("0-1-99", true)
				if test.onAgainAt != "" {
					reports(test.onAgainAt, false)
				}
				f.agents[0].set(func(a *actor) { a.dead, a.says = true, nil })
				f.agents[0].beat()
				s := f.ended(f.failOver(api.AnyIndex, ""))
				if s.Code != test.code || s.MayBeLost != "" || s.Code != api.OK && !strings.Contains(s.Error, "semi-sync was off") {
					t.Errorf("the lossless failover ended with %d %s, and may have lost %q", s.Code, s.Error, s.MayBeLost)
				}
			})
		})
	}
}

// A filtered replica has every GTID and not every row, so a failover to it never says that no write is missing.
func TestFailoverToAFilteredReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[1].set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Clients = &api.ClientView{Filters: map[string]string{"replicate_ignore_table": "shop.u"}}
			}
		})
		f.agents[1].beat()
		f.agents[0].set(func(a *actor) { a.dead = true })
		if s := f.ended(f.failOver(1, "")); !strings.Contains(s.MayBeLost, "replicate_ignore_table") {
			t.Errorf("it ended in %s, and may be lost: %q", s.State, s.MayBeLost)
		}
	})
}
