package keeper

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// era makes a proxy one that reports positions, and returns the era of its next grant.
func (a *actor) era() string {
	a.set(func(a *actor) { a.confirmed = api.ConfirmedByGroup{"orders": {}} })
	return only(a.f.t, a.beat()).Confirmed.Era
}

// confirms makes a proxy report a position of the present era from now on.
func (a *actor) confirms(position string) {
	report := api.Confirmed{Era: a.era(), Position: position}
	a.set(func(a *actor) { a.confirmed = api.ConfirmedByGroup{"orders": report} })
	a.on(api.StopWritingProxyDatasource, says(report))
	a.beat()
}

// restartsPrimary reports a new process at 0-1-99, which is all that the replicas have, and returns whether it may open.
func (f *rig) restartsPrimary() bool {
	f.agents[0].set(func(a *actor) {
		a.readOnly, a.says = true, func(b *api.AgentHeartbeatRequest) {
			b.Source, b.Started, b.UptimeS, b.Restart = "", 7, 1, &api.Restart{AtStart: "0-1-99", SyncBinlog: true}
		}
	})
	for _, a := range []*actor{f.agents[0], f.proxies[0], f.proxies[1]} {
		a.beat()
	}
	return only(f.t, f.agents[0].beat()).Open
}

func withConfirmations(t *testing.T, name, content string, test func(*testing.T, *rig)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, content, steady)
			f.recordsReceived()
			test(t, f)
		})
	})
}

// R39: each way in which a position reaches the leader refuses a failover, also under the next leader, until the loss is accepted.
func TestConfirmedRefusesFailover(t *testing.T) {
	const position, named = "0-1-99,7-1-2", "the transactions 1 to 2 of GTID domain 7 (up to 7-1-2), which clients saw confirmed"
	for name, report := range map[string]func(*actor){
		"a heartbeat": func(p *actor) { p.confirms(position) },
		"the answer to the stop order": func(p *actor) {
			p.on(api.StopWritingProxyDatasource, says(api.Confirmed{Era: p.era(), Position: position}))
		},
		"a process that leaves": func(p *actor) {
			last := api.ProxyUnregisterRequest{Reason: "reload", Released: true, Confirmed: &api.ConfirmedByGroup{"orders": {Era: p.era(), Position: position}}}
			if err := sendBy(p.f.t, p.client.NewSession().Do, api.ProxyUnregister, nil, last, nil); err != nil {
				p.f.t.Fatal(err)
			}
		},
	} {
		withConfirmations(t, name, plainDocument, func(t *testing.T, f *rig) {
			report(f.proxies[0])
			f.agents[0].set(func(a *actor) { a.dead = true })
			f.agents[0].beat()
			for range 2 {
				if s := f.ended(f.failOver(api.AnyIndex, "")); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, named) {
					t.Fatalf("the failover ends with %d %s", s.Code, s.Error)
				}
				f.proxies[0].on(api.StopWritingProxyDatasource, nil)
				f.leader().keeper.Load().replicas.BeginTerm()
				f.cooldown()
			}
			f.proxies[1].era()
			if only(t, f.proxies[1].beat()).Confirmed.Position != position {
				t.Error("the other proxy does not learn the position")
			}
			s := f.ended(f.failOver(api.AnyIndex, api.PolicyAvailable))
			wantStates(t, s, wayDone...)
			if !strings.Contains(s.MayBeLost, named) {
				t.Errorf("may be lost: %q", s.MayBeLost)
			}
			f.proxies[0].beat()
			if only(t, f.proxies[1].beat()).Confirmed.Position != "" {
				t.Error("the position outlasts the accepted loss")
			}
		})
	}
	withConfirmations(t, "a switchover", plainDocument, func(t *testing.T, f *rig) {
		f.proxies[0].confirms(position)
		if s := f.ended(f.startSwitch(1)); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, named) {
			t.Errorf("the switchover ends with %d %s", s.Code, s.Error)
		}
	})
}

func TestUncheckedProxyRefusesNothing(t *testing.T) {
	answers := func(report api.Confirmed) func(*actor) {
		return func(p *actor) {
			report.Era += p.era()
			p.on(api.StopWritingProxyDatasource, says(report))
		}
	}
	for why, spoil := range map[string]func(*actor){
		"it reports no position":                func(*actor) {},
		"silent":                                func(p *actor) { p.stop() },
		"its position is of an earlier history": answers(api.Confirmed{Era: "old", Position: "0-1-500"}),
		"its position cannot be compared":       answers(api.Confirmed{Position: uuid0 + ":1-500"}),
		"the server did not tell":               answers(api.Confirmed{Position: "0-1-5", Partial: true}),
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, tuning{config: func(c *Config) { c.Lease = 2 * time.Second }})
				f.proxies[0].confirms("0-1-99")
				spoil(f.proxies[1])
				f.agents[0].set(func(a *actor) { a.dead = true })
				s := f.ended(f.failOver(api.AnyIndex, ""))
				wantStates(t, s, wayDone...)
				if s.MayBeLost != "" || !strings.Contains(fmt.Sprint(s.Checks), "confirmed up to 0-1-99 unchecked: p2 ("+why) {
					t.Errorf("may be lost: %q; checks: %v", s.MayBeLost, s.Checks)
				}
			})
		})
	}
}

// R39: a proxy that goes on reporting its old position, as one does that was away, brings nothing back.
func TestConfirmedEnds(t *testing.T) {
	for name, end := range map[string]func(*rig){
		"a reopen": func(f *rig) {
			if f.restartsPrimary() || !only(f.t, f.proxies[0].beat()).HoldReads {
				f.t.Error("the older image serves clients")
			}
			f.problem("without the transactions 100 to 120 of GTID domain 0, which clients saw confirmed")
			f.must(api.GroupReopen, api.GroupReopenRequest{HostGroup: "orders", Reason: "r"}, nil)
			if !f.restartsPrimary() || only(f.t, f.proxies[0].beat()).HoldReads {
				f.t.Error("the reopened primary stays closed")
			}
		},
		"a dropped replica": func(f *rig) {
			for _, a := range f.agents[:2] {
				a.set(func(a *actor) { a.dead = true })
				a.beat()
			}
			f.leader().keeper.Load().replicas.BeginTerm() // no replica has a mark
			f.proxies[0].beat()
			var answer api.ReplicaDropAnswer
			f.must(api.ReplicaDrop, api.ReplicaDropRequest{HostGroup: "orders", Address: db1, Reason: "r"}, &answer)
			if !strings.Contains(answer.GivenUp, "0-1-120") {
				f.t.Errorf("given up: %q", answer.GivenUp)
			}
		},
		"a group that is removed and returns": func(f *rig) {
			f.push(api.ConfigPushRequest{Content: strings.Replace(document("10.0.9.1:3306", "", ""), "orders", "other", 1)})
			f.push(api.ConfigPushRequest{Content: plainDocument})
		},
	} {
		withConfirmations(t, name, plainDocument, func(t *testing.T, f *rig) {
			f.proxies[0].confirms("0-1-120")
			end(f)
			if left := only(t, f.proxies[0].beat()).Confirmed; left.Position != "" {
				t.Errorf("%+v is left", left)
			}
		})
	}
	t.Run("restored keepers", func(t *testing.T) {
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, plainDocument, shortLived)
			f.proxies[0].confirms("0-1-120")
			f.raise(1)
			for _, a := range f.agents {
				a.remembers(0, 0, db0)
			}
			f.beatAll(f.agents...)
			f.thawed()
			if only(t, f.proxies[0].beat()).Confirmed.Position != "" {
				t.Error("the position outlasts the thaw")
			}
		})
	})
	t.Run("a rewind", func(t *testing.T) {
		simnet.Bubble(t, func(t *testing.T) {
			w := newRewindable(t)
			w.proxies[0].confirms("0-1-99")
			w.must(api.RewindStart, rewindRequest, nil)
			w.reaches(fsm.RewindDone)
			if only(t, w.proxies[0].beat()).Confirmed.Position != "" {
				t.Error("the position outlasts the rewind")
			}
		})
	})
}

// A proxy that was silent during a restart reports what the open primary lacks.
func TestLateReportIsAFinding(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		f.agents[0].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Started = 7 } })
		f.proxies[0].confirms("0-1-120")
		f.beatAll(f.agents...)
		eventually(t, "the position ends", func() bool { return only(t, f.proxies[0].beat()).Confirmed.Position == "" })
		f.leader().keeper.Load().replicas.BeginTerm()
		f.problem("takes writes without the transactions 100 to 120 of GTID domain 0 (up to 0-1-120)")
		f.must(api.GroupReopen, api.GroupReopenRequest{HostGroup: "orders", Reason: "r"}, nil)
		f.lacksProblem("takes writes without")
	})
}

func TestConfirmedAtARestart(t *testing.T) {
	withConfirmations(t, "nothing is missing", plainDocument, func(t *testing.T, f *rig) {
		f.proxies[0].confirms("0-1-99")
		if !f.restartsPrimary() || only(t, f.proxies[0].beat()).HoldReads {
			t.Error("the primary stays closed")
		}
	})
	withConfirmations(t, "the last report is on its way", plainDocument, func(t *testing.T, f *rig) {
		f.proxies[0].confirms("0-1-99")
		<-time.After(time.Millisecond) // so that the heartbeat precedes the restart
		f.proxies[0] = f.proxies[1]    // p1 falls silent
		if f.restartsPrimary() {
			t.Fatal("the primary opens before the proxy's next heartbeat is due")
		}
		f.problem("await the next heartbeat of p1")
		<-time.After(2 * time.Duration(f.proxies[1].beat().IntervalMS) * time.Millisecond)
		if !f.restartsPrimary() {
			t.Error("a silent proxy keeps the primary closed")
		}
	})
	for name, content := range map[string]string{
		"policy available": document(db0+", "+db1+", "+db2, "", "  policy: available"), "a single server": document(db0, "", ""),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, content, tuning{config: func(c *Config) { c.Lease = 2 * time.Second }})
				f.recordsReceived()
				f.proxies[0].confirms("0-1-120")
				if !f.restartsPrimary() {
					t.Fatal("the primary stays closed")
				}
				if text := f.findingText("commits-unprotected"); !strings.Contains(text, "0-1-120") {
					t.Errorf("the note is %q", text)
				}
				f.agents[0].set(func(a *actor) { a.readOnly, a.says = false, func(b *api.AgentHeartbeatRequest) { b.Started = 7 } })
				eventually(t, "the position that nobody can reach ends", func() bool {
					f.agents[0].beat()
					return only(t, f.proxies[0].beat()).Confirmed.Position == ""
				})
			})
		})
	}
}
