package exchange

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func configRequest70(revision uint64) string {
	return fmt.Sprintf(`{"request":"proxy config","host":"zero-proxy","version":"7.0.22","session":%q,"config_revision":%d}`, token, revision)
}

// whole70 reads a whole configuration, and returns its revision.
func whole70(t *testing.T, answer string) uint64 {
	t.Helper()
	m, err := zabbix.Parse([]byte(answer))
	must(t, err)
	if m.FullSync != 1 || m.ConfigRevision == nil || *m.ConfigRevision == 0 {
		t.Fatalf("not a whole configuration: %.200s", answer)
	}
	_, err = zabbix.ParseConfig(m.Data)
	must(t, err)
	return *m.ConfigRevision
}

func TestRevisionCoversWhatTheTablesHold(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		dir := secrets(t)
		r := newRig(t, Config{SecretsDir: dir})
		revision := whole70(t, r.ask(configRequest70(0)))
		for _, change := range []func(){
			func() {
				r.put(fsm.PutMonitor{Macros: []fsm.MonitorMacro{{Host: "zero-host-1", Name: "{$PW}", Secret: "pw"}}})
			},
			func() { must(t, os.WriteFile(filepath.Join(dir, "pw"), []byte("new"), 0o600)) },
			func() { contains(t, r.data(`"interface availability":[{"interfaceid":201,"available":2}]`), success) },
			func() {
				must(t, r.cluster.apply(&fsm.RemoveMonitor{Kind: "item", Host: "zero-host-1", Name: "agent.ping"}))
			},
		} {
			equal(t, r.ask(configRequest70(revision)), "{}")
			r.cluster.lag()
			change()
			revision = whole70(t, r.ask(configRequest70(revision)))
		}
		other, err := New(r.cfg)
		must(t, err)
		theirs, err := other.revision(r.cluster.State(), r.cluster.State().MonitorProxy("zero-proxy"))
		must(t, err)
		equal(t, theirs, revision)

		must(t, os.Remove(filepath.Join(dir, "pw")))
		contains(t, r.ask(configRequest70(revision)), `{"response":"failed"`)
	})
}

func TestUnchangedConfigurationCostsUnder1KiB(t *testing.T) {
	if testing.Short() {
		t.Skip("stores 50,000 items: runs without -short")
	}
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		for h := range 500 {
			put := fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: fmt.Sprint("h", h), Proxy: "zero-proxy", Address: "192.0.2.1:10050"}}}
			for i := range 100 {
				put.Items = append(put.Items, fsm.MonitorItem{Host: put.Hosts[0].Name, Key: fmt.Sprint("k", i), DelayS: 60})
			}
			r.put(put)
		}
		answer := r.ask(configRequest70(0))
		m, err := zabbix.Parse([]byte(answer))
		must(t, err)
		request := zabbix.Encode(zabbix.Plain, []byte(configRequest70(*m.ConfigRevision)))
		unchanged := r.send(request)
		equal(t, string(unchanged.Body), "{}")
		cost := len(request) + len(zabbix.Encode(unchanged.Flags, unchanged.Body))
		t.Logf("50,000 items take %d bytes once, and then %d bytes for a request with its answer", len(answer), cost)
		if len(answer) < 50_000*100 || cost >= 1024 {
			t.Fail()
		}
	})
}

func TestTimeoutsReachOnlyVersion70(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		must(t, r.cluster.apply(&fsm.RaiseFeatureLevel{Level: 14}))
		r.put(fsm.PutMonitor{Items: []fsm.MonitorItem{
			{Host: "zero-host-1", Key: "slow", DelayS: 60, TimeoutS: 47},
			{Host: "zero-direct", Key: "slow", Type: fsm.ItemActive, DelayS: 60, TimeoutS: 47},
		}})
		m, err := zabbix.Parse([]byte(r.ask(configRequest70(0))))
		must(t, err)
		config, err := zabbix.ParseConfig(m.Data)
		must(t, err)
		items, _ := config.Table("items")
		equal(t, len(items.Data), 4)
		for _, row := range items.Rows() {
			equal(t, row.Text("timeout"), map[string]string{"slow": "47s"}[row.Text("key_")])
		}
		lacks(t, r.config(), "47s")
		contains(t, r.ask(`{"request":"active checks","host":"zero-direct","version":"7.0.22"}`), `"mtime":0},`, `"timeout":"47s"`)
		lacks(t, r.ask(`{"request":"active checks","host":"zero-direct","version":"6.0"}`), "timeout")
	})
}

func TestRoutineMessagesOf70RaiseNoError(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		equal(t, r.ask(`{"request":"active check heartbeat","host":"zero-direct","heartbeat_freq":60,"version":"7.0.22"}`), "")
		equal(t, r.metric("requests_total", "served", zabbix.AgentHeartbeat), 1)
		contains(t, r.ask(`{"request":"proxy data","host":"zero-proxy","version":"7.0.22","host data":[{"hostid":10600,"active_status":1}],
		"discovery data":[{"clock":1,"drule":8,"ip":"","status":4}]}`), success)
		equal(t, r.logged(), "")
		equal(t, r.contact("zero-proxy").Error, "")
	})
}

func TestUnservedVersions(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		data := func(proxy, version string) string {
			return r.ask(fmt.Sprintf(`{"request":"proxy data","host":%q,"version":%q}`, proxy, version))
		}
		for _, version := range []string{"4.0", "6.2", "6.4", "7.2", "8.0"} {
			equal(t, data("zero-proxy", version+".1"), `{"response":"failed","info":"protocol version `+version+` is not supported"}`)
			data("zero-locked", version+".1") // which the caller may not be
			equal(t, maps.Equal(r.Unserved(), map[string]string{"zero-proxy": version}), true)
		}
		contains(t, data("zero-proxy", "5.0.1"), success)
		equal(t, r.Unserved()["zero-proxy"], "5.0")
		contains(t, data("zero-proxy", "7.0.1"), success)
		equal(t, len(r.Unserved()), 0)
	})
}

func TestPassiveProxy70(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		p := newRig(t, Config{}).poll(listen(t), fsm.MonitorProxy{ConfigEveryS: 1, DataEveryS: 1})
		offer := func(revision uint64, verdict string) string {
			for {
				conn, request := p.next()
				reply := func(members string) string {
					return string(p.replay(conn, zabbix.Encode(zabbix.Compressed, []byte(`{"version":"7.0.22",`+members+`}`))).Body)
				}
				if string(request.Body) != `{"request":"proxy config"}` {
					reply(`"session":"` + token + `"`)
					continue
				}
				defer reply(verdict)
				return reply(fmt.Sprintf(`"session":%q,"config_revision":%d`, token, revision))
			}
		}
		whole70(t, offer(0, `"response":"failed","info":"missing field"`))
		revision := whole70(t, offer(0, success))
		contains(t, p.contact("zero-proxy").Error, "the proxy refused: missing field")
		equal(t, offer(revision, success), "{}")
	})
}
