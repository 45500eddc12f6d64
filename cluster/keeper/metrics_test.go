package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// scraper returns one scrape. A key is a name without zero_keeper_, then the label values in the order of the label names.
type scraper func() map[string]float64

func scraperOf(t *testing.T, m *member) scraper {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(m.keeper.Load().Collector())
	return func() map[string]float64 {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		values := map[string]float64{}
		for _, family := range families {
			for _, m := range family.GetMetric() {
				key := strings.TrimPrefix(family.GetName(), "zero_keeper_")
				for _, label := range m.GetLabel() {
					key += " " + label.GetValue()
				}
				values[key] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
		return values
	}
}

func (scrape scraper) await(t *testing.T, want float64, keys ...string) {
	t.Helper()
	for _, key := range keys {
		eventually(t, key, func() bool {
			got, ok := scrape()[key]
			return ok && got == want
		})
	}
}

func TestGaugesRiseAndFall(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		silence := f.beating()
		scrape := scraperOf(t, f.leader())
		const refusal, blocked = "group_failover_refused orders ", "group_writes_blocked orders "
		scrape.await(t, 2, "group_replicas orders")
		toggle := func(set func(on bool), keys ...string) {
			t.Helper()
			scrape.await(t, 0, keys...)
			set(true)
			scrape.await(t, 1, keys...)
			set(false)
			scrape.await(t, 0, keys...)
		}
		toggle(func(on bool) { f.must(api.BrakeSet, api.BrakeRequest{On: on, Reason: "r"}, nil) }, refusal+"brake")
		toggle(func(on bool) {
			for _, p := range f.proxies {
				p.set(func(p *actor) {
					p.noLogin = nil
					if on {
						p.noLogin = map[string]string{db1: "denied", db2: "denied"}
					}
				})
			}
		}, refusal+"obstacle")
		for reason, says := range map[string]func(*api.AgentHeartbeatRequest){
			"read_only": func(b *api.AgentHeartbeatRequest) { b.ReadOnly = true },
			"no_ack":    func(b *api.AgentHeartbeatRequest) { b.SemiSync.Waiting, b.SemiSync.WaitMS = 3, 60_000 },
		} {
			toggle(func(on bool) {
				f.agents[0].set(func(a *actor) {
					a.says = nil
					if on {
						a.says = says
					}
				})
			}, blocked+reason)
		}

		f.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "r", ForMS: 600_000}, nil)
		f.probesFail()
		scrape.await(t, 1, "group_maintenance orders", refusal+"maintenance", blocked+"unreachable")
		f.kill()
		scrape.await(t, 1, blocked+"gone")
		f.clock.advance(11 * time.Minute) // the maintenance expires without a log entry
		scrape.await(t, 1, "switches_total orders failover done", "switch_last_info orders failover done", refusal+"unacknowledged")
		scrape.await(t, 0, "group_maintenance orders", blocked+"gone", "switch_open_seconds orders")

		scrape.await(t, 1, "agent_up "+db0+" orders")
		silence(f.agents[0])
		scrape.await(t, 0, "agent_up "+db0+" orders")

		f.leader().stop()
		scrape.await(t, 1, "switches_total orders failover done")
		for key := range scrape() {
			if !strings.Contains(key, "_total ") {
				t.Errorf("a keeper whose term is over exports %s", key)
			}
		}
	})
}

func TestFrozenGauge(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), steady)
		scrape := scraperOf(t, f.leader())
		scrape.await(t, 0, "group_frozen orders")
		f.agents[1].remembers(7, 7, db1)
		f.agents[1].beat()
		scrape.await(t, 1, "group_frozen orders", "group_failover_refused orders frozen")
	})
}

func TestDegradedGauge(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument("  policy: available\n"), short)
		scrape := scraperOf(t, f.leader())
		scrape.await(t, 0, "group_degraded orders")
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) { a.receiving = false })
		}
		f.agents[0].set(func(a *actor) { a.waiting = 1200 })
		f.beating()
		scrape.await(t, 1, "group_degraded orders")
	})
}
