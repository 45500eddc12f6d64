package exchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestHostsWithOneTokenKeepTheirOwnMarks(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		r.put(fsm.PutMonitor{
			Hosts: []fsm.MonitorHost{{Name: "a", Allow: loopback}, {Name: "b", Allow: loopback}},
			Items: []fsm.MonitorItem{{ID: 11, Host: "a", Key: "n", Type: fsm.ItemActive, DelayS: 1}, {ID: 12, Host: "b", Key: "n", Type: fsm.ItemActive, DelayS: 1}},
		})
		numbered := func(item string, id int) string {
			return fmt.Sprintf(`{%s,"id":%d,"clock":%[2]d,"ns":0,"value":"%[2]d"}`, item, id)
		}
		// Agent 2 names the host in the request, and the older agent in each record.
		record := func(host string, id int) string { return numbered(fmt.Sprintf(`"host":%q,"key":"n"`, host), id) }
		send := func(host string, records ...string) {
			t.Helper()
			request := fmt.Sprintf(`{"request":"agent data","host":%q,"session":%q,"data":[%s]}`, host, token, strings.Join(records, ","))
			contains(t, r.ask(request), fmt.Sprintf("processed: %d; failed: 0;", len(records)))
		}
		check := func(a, b string) {
			t.Helper()
			equal(t, r.values(11), a)
			equal(t, r.values(12), b)
		}
		send("a", numbered(`"itemid":11`, 1), numbered(`"itemid":11`, 5))
		send("b", numbered(`"itemid":12`, 1))
		send("", record("a", 9), record("b", 2))
		send("a", record("b", 3))
		check("1|5|9", "1|2|3")
		equal(t, r.metric("skipped_records_total", skipDuplicate), 0)

		send("", record("a", 9), record("b", 3), record("b", 4))
		check("1|5|9", "1|2|3|4")
		equal(t, r.metric("skipped_records_total", skipDuplicate), 2)

		// A restart, and thus an upgrade, forgets the marks. The history then merges the repeated values.
		r.sessions.mu.Lock()
		clear(r.sessions.marks)
		r.sessions.mu.Unlock()
		send("", record("a", 9), record("b", 3), record("b", 4))
		check("1|5|9", "1|2|3|4")
	})
}
