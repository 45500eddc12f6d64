package remotewrite

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// feed is a queue that waits for the test's batches.
type feed chan []history.Value

// Cursor says that an earlier leader has sent everything up to the start of the tests.
func (feed) Cursor(context.Context) (history.Cursor, error) { return history.Cursor(began * 1e9), nil }

func (feed) SaveCursor(context.Context, history.Cursor) error { return nil }

func (f feed) Next(ctx context.Context, after history.Cursor) (history.Batch, error) {
	select {
	case values := <-f:
		return history.Batch{Values: values, Next: after + 1}, nil
	case <-ctx.Done():
		return history.Batch{}, ctx.Err()
	}
}

func TestEndedSeriesGoStaleInPrometheus(t *testing.T) {
	base, machine, q := startPrometheus(t, ""), fsm.New(), make(feed, 1)
	apply := func(c fsm.Command) {
		entry, err := fsm.Encode(fsm.Header{Time: 1}, c)
		must(t, err)
		_, err = machine.Apply(machine.State().Index()+1, 1, entry)
		must(t, err)
	}
	item := func(id uint64, key string) fsm.MonitorItem {
		return fsm.MonitorItem{ID: id, Host: "db", Key: key, Type: fsm.ItemTrapper}
	}
	items := []fsm.MonitorItem{item(1, "kept"), item(2, "failed"), item(3, "removed"), item(4, "disabled"), item(5, "text")}
	apply(&fsm.RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: fsm.MonitorLevel})
	apply(&fsm.RaiseFeatureLevel{Level: fsm.MonitorLevel})
	apply(&fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: "db"}}, Items: items})
	lead := func() (resign func()) {
		s, err := New(Config{URL: base + "/api/v1/write"}, q, machine.State, hclog.NewNullLogger())
		must(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { s.Run(ctx) })
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	expect := func(want string) {
		t.Helper()
		testkit.Patience(time.Minute).Eventually(t, "the series "+want, func() bool { return current(t, base) == want })
	}

	resign := lead()
	q <- []history.Value{value(1, 50, "1"), value(2, 50, "1"), value(3, 50, "1"), value(4, 50, "1"), value(5, 50, "1")}
	expect("disabled=1 failed=1 kept=1 removed=1 text=1")
	resign()

	t.Log("a new leader ends series that it has never sent")
	lead()
	q <- []history.Value{{Item: 2, Clock: began - 40, Value: "cannot connect", Unsupported: true}}
	expect("disabled=1 kept=1 removed=1 text=1")
	items[3].Disabled, items[4].ValueType = true, fsm.ValueText
	apply(&fsm.PutMonitor{Items: items[3:], Replace: true})
	apply(&fsm.RemoveMonitor{Kind: "item", Host: "db", Name: "removed"})
	expect("kept=1")

	t.Log("a failed item returns, and a late value does not revive a disabled item")
	q <- []history.Value{value(2, 30, "2"), value(4, -1, "2")}
	expect("failed=2 kept=1")
}

// current lists the series that Prometheus takes for current shortly after the start of the tests.
func current(t *testing.T, base string) string {
	resp, err := http.Get(fmt.Sprintf(`%s/api/v1/query?time=%d&query={host="db"}`, base, began+10))
	must(t, err)
	defer resp.Body.Close()
	var answer struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	must(t, json.NewDecoder(resp.Body).Decode(&answer))
	var list []string
	for _, series := range answer.Data.Result {
		list = append(list, fmt.Sprint(series.Metric["key"], "=", series.Value[1]))
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}
