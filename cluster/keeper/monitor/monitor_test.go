package monitor_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func site() api.MonitorPutRequest {
	return api.MonitorPutRequest{
		Proxies: []api.MonitorProxy{{Name: "dc1", Commands: true}},
		Hosts:   []api.MonitorHost{{ID: 1, InterfaceID: 1, Name: "db", Proxy: "dc1", Address: "127.0.0.1"}, {ID: 2, InterfaceID: 2, Name: "db 2"}},
		Items: []api.MonitorItem{
			{ID: 1, Host: "db", Key: "a", Steps: []api.MonitorStep{{Type: "regex", Params: []string{"a", "b"}}, {Type: "rate"}}},
			{ID: 2, Host: "db", Key: "b", TimeoutS: 30, Disabled: true}, {ID: 3, Host: "db 2", Key: "a", Type: "trapper", ValueType: "text"},
		},
		Macros: []api.MonitorMacro{{ID: 1, Name: "{$A}", Value: "a"}, {ID: 2, Host: "db", Name: "{$A}"}},
		Rules:  []api.MonitorRule{{ID: 1, Name: "lan", Proxy: "dc1", Range: "127.0.0.1", Checks: []api.MonitorCheck{{ID: 1, Type: "tcp", Ports: "22"}}}},
	}
}

func list(g *keepertest.Group, kind string) (answer api.MonitorListAnswer) {
	g.Must(api.MonitorList, api.MonitorListRequest{Kind: kind, Page: api.Page{Limit: 5000}}, &answer)
	return answer
}

func TestPagesReturnWhatWasPut(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g, want := keepertest.Start(t, 1), site()
		var counts api.MonitorPutAnswer
		g.Must(api.MonitorPut, want, &counts)
		must(t, want.Normalize())
		var got api.MonitorPutRequest
		for _, kind := range []string{"proxy", "host", "item", "macro", "rule"} {
			for cursor, more := "", true; more; more = cursor != "" {
				var page api.MonitorListAnswer
				g.Must(api.MonitorList, api.MonitorListRequest{Kind: kind, Page: api.Page{Limit: 1, Cursor: cursor}}, &page)
				for _, p := range page.Proxies {
					got.Proxies = append(got.Proxies, p.MonitorProxy)
				}
				for _, h := range page.Hosts {
					got.Hosts = append(got.Hosts, h.MonitorHost)
				}
				got.Items, got.Macros, got.Rules = append(got.Items, page.Items...), append(got.Macros, page.Macros...), append(got.Rules, page.Rules...)
				cursor = page.Next
			}
		}
		if counts.Added != 9 || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v\n got %+v\nwant %+v", counts, got, want)
		}
	})
}

func TestUnusedMonitoringKeepsTheFeatureLevel(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		keepertest.WantCode(t, "remove", g.Ask(api.MonitorRemove, api.MonitorRemoveRequest{Kind: "host", Name: "x"}, nil), api.KeyMissing)
		keepertest.WantCode(t, "task", g.Ask(api.MonitorTaskRun, api.MonitorTaskRequest{Host: "x", Key: "k"}, nil), api.KeyMissing)
		call(t, g.Leader(), zabbix.Message{Request: zabbix.ActiveChecks, Host: "stranger"})
		if level := g.State().FeatureLevel(); level >= fsm.MonitorLevel {
			t.Errorf("feature level %d", level)
		}
	})
}

func TestCommandsAndSecretsNeedTheirFlags(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		g.Must(api.MonitorPut, site(), nil)
		keepertest.WantCode(t, "a command", g.Ask(api.MonitorTaskRun, api.MonitorTaskRequest{Host: "db", Command: "id"}, nil), api.Forbidden)
		for what, put := range map[string]api.MonitorPutRequest{
			"an item":  {Items: []api.MonitorItem{{Host: "db", Key: "system.run[id]"}}},
			"a secret": {Macros: []api.MonitorMacro{{Name: "{$B}", Secret: "b"}}},
			"a rule":   {Rules: []api.MonitorRule{{Name: "r", Proxy: "dc1", Range: "127.0.0.1", Checks: []api.MonitorCheck{{Type: "agent", Ports: "1", Key: "system.run[id]"}}}}},
		} {
			keepertest.WantCode(t, what, g.Ask(api.MonitorPut, put, nil), api.Forbidden)
		}
		g.Must(api.MonitorTaskRun, api.MonitorTaskRequest{Host: "db", Key: "a", TTLS: 1}, nil)
		keepertest.Eventually(t, "the check expires", func() bool { return list(g, "task").Tasks[0].State == api.MonitorTaskExpired })
	})
}

// call sends one Zabbix request and waits for the answer.
func call(t *testing.T, m *keepertest.Member, request zabbix.Message) {
	conn, err := simnet.Dial(t.Context(), m.Address)
	must(t, err)
	defer conn.Close()
	must(t, zabbix.Limits{}.Send(conn, zabbix.Plain, &request))
	_, err = zabbix.Limits{}.Receive(conn)
	must(t, err)
}

func TestEveryKeeperAccepts(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 3, func(c *keeper.Config) { c.Monitor.Exchange.AllowCommands = true })
		g.Must(api.MonitorPut, site(), nil)
		report := func(keeper int, r fsm.MonitorReport) {
			r.Proxy = "dc1"
			if dropped, err := g.Members[keeper%3].Keeper.Monitor().Link().Report(keepertest.Within(t), r); dropped > 0 || err != nil {
				t.Fatal(dropped, err)
			}
		}

		// An old state hides no change.
		for i := range 30 {
			report(i, fsm.MonitorReport{Interfaces: []fsm.InterfaceReport{{ID: 1, State: 1 + i%2}}})
			if got := g.State().MonitorInterface(1).Availability.State; got != 1+i%2 {
				t.Fatalf("report %d left the state %d", i, got)
			}
		}

		// A report may exceed one frame.
		for keeper := range 2 { // at least one follows
			r := fsm.MonitorReport{Discoveries: []fsm.Discovery{{Rule: 1, Check: 1, IP: "127.0.0.1", Up: true}}}
			for i := range 400 {
				r.Registrations = append(r.Registrations, fsm.Registration{Host: fmt.Sprint(keeper, i), Metadata: strings.Repeat("<", 300)})
			}
			report(keeper, r)
		}
		if n, found := len(list(g, "registration").Registrations), list(g, "discovery").Discoveries; n != 800 || len(found) != 1 || found[0].Check != "tcp" {
			t.Errorf("%d registrations, and %+v", n, found)
		}

		// One keeper wins a command.
		g.Must(api.MonitorTaskRun, api.MonitorTaskRequest{Host: "db", Command: "id", Via: "proxy"}, nil)
		id := list(g, "task").Tasks[0].ID
		var claims sync.WaitGroup
		var won atomic.Int32
		for _, m := range g.Members {
			claims.Go(func() {
				tasks, err := m.Keeper.Monitor().Link().Claim(keepertest.Within(t), "dc1", []uint64{id})
				won.Add(int32(len(tasks)))
				if err != nil {
					t.Error(err)
				}
			})
		}
		claims.Wait()
		report(0, fsm.MonitorReport{Results: []fsm.MonitorResult{{Task: id, Output: "root"}}})
		if k := list(g, "task").Tasks[0]; won.Load() != 1 || k.State != api.MonitorTaskDone || k.Via != "proxy" || k.By != "dba" || !strings.HasPrefix(k.From, "127.0.0.1:") {
			t.Errorf("%d claims won: %+v", won.Load(), k)
		}

		// Contacts are merged.
		for _, m := range g.Members {
			call(t, m, zabbix.Message{Request: zabbix.ProxyHeartbeat, Host: "dc1", Version: "6.0.14"})
			call(t, m, zabbix.Message{Request: zabbix.ProxyHeartbeat, Host: "ghost", Version: "6.0.14"})
		}
		keepertest.Eventually(t, "all requests are listed", func() bool {
			known, unknown := list(g, "proxy").Proxies[0].Contact, list(g, "unknown").Unknown
			return known.Requests == 3 && known.Keeper != "" && len(unknown) == 1 && unknown[0].Requests == 3
		})
	})
}
