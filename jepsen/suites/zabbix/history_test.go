package zabbix

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// queryProxy runs Python code in which db is the proxy's SQLite file.
func (l *lab) queryProxy(code string) string {
	l.Helper()
	const open = `import sqlite3; db = sqlite3.connect("file:memory/proxy.db?mode=ro", uri=True, timeout=60)`
	return l.exits(0, l.run(open+"\n"+code, "python3", "-I", "-S"))
}

const countTraps = `print(*db.execute("select count(*) from proxy_history join items using (itemid) where key_ = 'trap'").fetchone())`

const dumpProxy = `
import json
items = {}
for key, item, clock, ns, value, state in db.execute(
        "select key_, itemid, clock, ns, value, h.state from proxy_history h join items using (itemid) order by clock, ns").fetchall():
    items.setdefault(key, []).append(dict(itemid=item, clock=clock, ns=ns, value=value, unsupported=state == 1))
print(json.dumps(items))
`

// collected returns the values in the SQLite file of the proxy dc1, by item key.
func (l *lab) collected() (items map[string][]api.HistoryValue) {
	l.Helper()
	l.must(json.Unmarshal([]byte(l.queryProxy(dumpProxy)), &items))
	return items
}

func (l *lab) history(host, key string, cond func([]api.HistoryValue) error) {
	l.Helper()
	shows(l, func(a api.HistoryReadAnswer) error {
		err := cond(a.Values)
		return expect(err == nil, "%s %s: %v", host, key, err)
	}, "history", host, key)
}

// complete waits until the keepers show each value that the proxy has collected so far, exactly once.
func (l *lab) complete() {
	l.Helper()
	items, total := l.collected(), 0
	l.must(expect(len(items) > 0, "the proxy has collected nothing"))
	start := time.Now()
	for key, want := range items {
		l.history("db1", key, func(got []api.HistoryValue) error { return sameHistory(got, want) })
		total += len(want)
	}
	l.Logf("all %d values were there after %v", total, time.Since(start).Round(time.Millisecond))
}

// sameHistory compares two histories up to the time of the last wanted value.
func sameHistory(got, want []api.HistoryValue) error {
	for i, v := range want {
		if i == len(got) || got[i] != v {
			return fmt.Errorf("value %d of %d is %+v, want %+v", i+1, len(want), got[i:min(i+1, len(got))], v)
		}
	}
	n := len(want)
	return expect(len(got) == n || got[n].Time().After(want[n-1].Time()), "the last value appears twice")
}

func TestSameHistoryCanFail(t *testing.T) {
	a, b := api.HistoryValue{Clock: 1}, api.HistoryValue{Clock: 2}
	for _, got := range [][]api.HistoryValue{nil, {a}, {b}, {a, a, b}, {a, b, b}, {a, {Clock: 2, Value: "x"}}} {
		if sameHistory(got, []api.HistoryValue{a, b}) == nil {
			t.Errorf("%+v passed", got)
		}
	}
}

// measures waits for a value with this text that is measured after the call.
func (l *lab) measures(host, key, want string) {
	l.Helper()
	since := time.Now()
	l.history(host, key, func(got []api.HistoryValue) error {
		last := got[max(len(got)-1, 0):]
		return expect(len(last) == 1 && last[0].Value == want && last[0].Time().After(since), "the last value is %+v, want a new %q", last, want)
	})
}

// holds waits until an item's history has exactly these texts.
func (l *lab) holds(host, key string, want ...string) {
	l.Helper()
	l.history(host, key, func(got []api.HistoryValue) error {
		same := slices.EqualFunc(got, want, func(v api.HistoryValue, text string) bool { return v.Value == text })
		return expect(same, "got %+v, want %q", got, want)
	})
}
