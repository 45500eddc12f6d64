package exchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// longBatch is a history with 2 MB of texts, and then the number 7 of item 990001. Its members are in a real proxy's order.
func longBatch(flags zabbix.Flags, head string) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, `{%s"session":%q,"history data":[`, head, token)
	for id := 1; id <= longTexts; id++ {
		fmt.Fprintf(&b, `{"id":%d,"itemid":990003,"clock":%d,"ns":%[1]d,"value":%[3]q},`, id, captured, strings.Repeat(`{"a":1},`, 5000))
	}
	fmt.Fprintf(&b, `{"id":%d,"itemid":990001,"clock":%d,"ns":0,"value":"7"}],"version":"6.0.14"}`, longTexts+1, captured)
	return zabbix.Encode(flags, []byte(b.String()))
}

const (
	longTexts  = 40
	activeHead = `"request":"proxy data","host":"zero-proxy",`
)

func TestABatchAboveTheFrameLimitIsStored(t *testing.T) {
	for name, deliver := range map[string]func(*rig) *zabbix.Frame{
		"active":       func(r *rig) *zabbix.Frame { return r.send(longBatch(zabbix.Compressed, activeHead)) },
		"uncompressed": func(r *rig) *zabbix.Frame { return r.send(longBatch(zabbix.Plain, activeHead)) },
		"passive": func(r *rig) *zabbix.Frame {
			p := r.poll(listen(r.t), fsm.MonitorProxy{})
			return p.replay(p.expect(zabbix.ProxyData), longBatch(zabbix.Compressed, ""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				r := newRig(t, Config{MaxFrame: 1 << 20})
				contains(t, string(deliver(r).Body), success)
				equal(t, r.values(990001), "7")
				equal(t, r.metric("values_total"), longTexts+1)
			})
		})
	}
}

func TestOnlyAKnownProxyMaySendALargeBatch(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{MaxFrame: 1 << 20})
		for _, head := range []string{`"request":"proxy data","host":"zero-locked",`, `"request":"proxy data","host":"ghost",`, `"request":"sender data","host":"zero-proxy",`, ""} {
			equal(t, r.send(longBatch(zabbix.Compressed, head)).Flags, 0)
		}
		equal(t, r.metric("values_total"), 0)
	})
}

func TestABatchThatWasCutShortIsStoredOnce(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{MaxFrame: 1 << 20})
		frame := longBatch(zabbix.Plain, activeHead)
		equal(t, r.send(frame[:len(frame)/2]).Flags, 0)
		stored := r.metric("values_total")
		equal(t, stored > 0, true)
		contains(t, string(r.send(frame).Body), success)
		equal(t, r.metric("values_total"), longTexts+1)
		equal(t, r.metric("skipped_records_total", skipDuplicate), stored)
	})
}

func TestABlockedProxyIsVisibleAlthoughItsProbesSucceed(t *testing.T) {
	aboveAGiB := longBatch(zabbix.Compressed, activeHead)
	aboveAGiB[12] = 0x50
	for cause, frame := range map[string][]byte{"too large": aboveAGiB, "cut short": longBatch(zabbix.Compressed, activeHead)} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				r := newRig(t, Config{MaxFrame: 1 << 20})
				r.disk.full.Store(cause == "cut short")
				await(t, "a blocked proxy", func() bool {
					contains(t, r.data(), success)
					equal(t, r.send(frame).Flags, 0)
					return len(r.Blocked()) > 0
				})
				contains(t, r.contact("zero-proxy").Error, cause)
				contains(t, r.data(), success)
				contains(t, r.Blocked()["zero-proxy"], cause)

				r.disk.full.Store(false)
				contains(t, string(r.send(longBatch(zabbix.Compressed, activeHead)).Body), success)
				equal(t, len(r.Blocked()), 0)
			})
		})
	}
}
