package monitor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const wholeConfig = `{"full_sync":1,"config_revision":5,"data":` + testConfig + `}`

func mismatchFrom(version string) string {
	return `{"response":"failed","info":"proxy and server major versions do not match","version":"` + version + `"}`
}

// claim returns the version and the revision of a message.
func claim(m *zabbix.Message) string {
	if m.ConfigRevision == nil {
		return m.Version
	}
	return fmt.Sprint(m.Version, " ", *m.ConfigRevision, " ", len(m.Session))
}

func TestActiveProxyFollowsTheServersVersion(t *testing.T) {
	r := newReporter(t, Config{})
	for i, step := range []struct {
		claim, answer string
		items         int
		soon, fails   bool
	}{
		{claim: "6.0.0", answer: mismatchFrom("7.4.2"), fails: true},
		{claim: "6.0.0", answer: mismatchFrom("7.0.22"), soon: true},
		{claim: "7.0.0 0 32", answer: `{}`, fails: true},
		{claim: "7.0.0 0 32", answer: wholeConfig, items: 9},
		{claim: "7.0.0 5 32", answer: `{}`, items: 9},
		{claim: "7.0.0 5 32", answer: `{"data":{},"config_revision":6}`, items: 9},
		{claim: "7.0.0 6 32", answer: `{"data":{},"del_hostids":[1],"config_revision":7}`, items: 9, soon: true},
		{claim: "7.0.0 0 32", answer: wholeConfig, items: 9},
		{claim: "7.0.0 5 32", answer: `{"data":{"hostmacro":{"fields":["hostmacroid"],"data":[]}},"config_revision":8}`, items: 9, soon: true},
		{claim: "7.0.0 0 32", answer: `{"full_sync":1,"data":{},"config_revision":8}`, items: 9, fails: true},
		{claim: "7.0.0 0 32", answer: testConfig, items: 9},
		{claim: "6.0.0", answer: testConfig, items: 9},
	} {
		ours, theirs := net.Pipe()
		var pause time.Duration
		done := make(chan error, 1)
		go func() {
			var err error
			pause, err = r.fetchConfig(ours)
			done <- err
		}()
		request := receive(t, theirs)
		send(t, theirs, step.answer)
		err := <-done
		_, mismatch := r.dialect.mismatch()
		same(t, fmt.Sprint("step ", i, ": ", err),
			[]any{claim(request), reading(t, r.metrics.items), err != nil, err == nil && pause < time.Hour, mismatch != nil},
			[]any{step.claim, step.items, step.fails, step.soon, i == 0})
	}
}

func TestPassiveProxyOf70(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		ln := listen(t)
		r := start(t, Config{Version: "7.0", Listener: ln, From: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}, 1)
		same(t, "version", poll(t, ln, `{"request":"proxy tasks"}`, "").Version, "7.0.0")
		for _, step := range [][3]string{
			{"7.0.0 0 32", `{"full_sync":1,"data":{}}`, zabbix.Failed},
			{"7.0.0 0 32", wholeConfig, zabbix.Success},
			{"7.0.0 5 32", `{}`, zabbix.Success},
			{"7.0.0 5 32", `{"del_macro_hostids":[1],"config_revision":6}`, zabbix.Success},
			{"7.0.0 0 32", wholeConfig, zabbix.Success},
		} {
			conn, err := simnet.Dial(t.Context(), ln.Addr().String())
			must(t, err)
			defer conn.Close()
			send(t, conn, `{"request":"proxy config"}`)
			has := claim(receive(t, conn))
			send(t, conn, step[1])
			same(t, "conversation", [3]string{has, step[1], receive(t, conn).Response}, step)
		}
		same(t, "items", reading(t, r.metrics.items), 9)
	})
}

func TestAServerThatOnlyPollsIsAMismatch(t *testing.T) {
	d, now := &dialect{speaks: version60}, time.Now()
	pollFor := func(span time.Duration) bool {
		for end := now.Add(span); now.Before(end); now = now.Add(time.Second) {
			d.polled(now)
		}
		_, err := d.mismatch()
		return err != nil
	}
	same(t, "at first", pollFor(10*time.Second), false)
	now = now.Add(time.Hour)
	same(t, "after an outage", pollFor(10*time.Second), false)
	same(t, "without items", pollFor(time.Minute), true)
	d.configured(0)
	same(t, "within the default interval of 6.0", pollFor(time.Hour), false)
	same(t, "after it", pollFor(10*time.Minute), true)
}

func TestRefusalsWithoutAReasonAreAMismatch(t *testing.T) {
	r := newReporter(t, Config{})
	for _, answer := range []zabbix.Message{{Info: "not found"}, {}, {Upload: zabbix.UploadDisabled}, {}, {Response: zabbix.Success}} {
		for range maxRefusals {
			same(t, "acknowledged", r.takeAnswer(&zabbix.Message{}, &answer) == nil, answer.Response == zabbix.Success)
		}
		report, err := r.dialect.mismatch()
		same(t, fmt.Sprintf("after %+v", answer), err != nil && report.Refuses, answer.Info+answer.Upload+answer.Response == "")
	}
}

// hearingKeepers passes on the reports about a server's version.
type hearingKeepers struct {
	cannedKeepers
	reports chan string
}

func (k hearingKeepers) Query(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	if name == api.MonitorUpstream {
		select {
		case k.reports <- string(body):
		case <-ctx.Done():
		}
	}
	return k.cannedKeepers.Query(ctx, name, meta, body)
}

func TestTheKeepersLearnOfAForeignServer(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r, keepers := newReporter(t, Config{}), hearingKeepers{reports: make(chan string)}
		r.cfg.Keepers = keepers
		r.dialect.heard("7.4.2")
		done := make(chan struct{})
		t.Cleanup(func() { <-done })
		go func() {
			defer close(done)
			r.complain(t.Context())
		}()
		select {
		case report := <-keepers.reports:
			same(t, "report", report, `{"speaks":"6.0","server":"7.4"}`)
		case <-time.After(time.Minute):
			t.Fatal("no report")
		}
	})
}

func TestTheKeepersLearnOfAServerThatAcceptsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, keepers := newReporter(t, Config{}), hearingKeepers{reports: make(chan string)}
		r.cfg.Keepers = keepers
		go r.complain(t.Context())
		for _, answer := range []zabbix.Message{{Info: "proxy not found"}, {Response: zabbix.Success}} {
			began := time.Now()
			err := r.takeAnswer(&zabbix.Message{}, &answer)
			same(t, "acknowledged", err == nil, answer.Response == zabbix.Success)
			same(t, "report", <-keepers.reports, `{"speaks":"6.0","silent":true}`)
			same(t, "patience", time.Since(began).Truncate(time.Minute), pollPatience)
		}
	})
}

func TestTheServerOrdersAReload(t *testing.T) {
	r := newReporter(t, Config{})
	answer, err := zabbix.Parse([]byte(`{"response":"success","tasks":[{"type":7,"datatype":4},{"type":7,"datatype":4}]}`))
	must(t, err)
	must(t, r.takeAnswer(&zabbix.Message{}, answer))
	same(t, "reloads and refusals", []int{len(r.reload), len(r.outbox.results)}, []int{1, 0})
}
