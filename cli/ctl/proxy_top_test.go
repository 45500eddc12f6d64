package ctl

import (
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/transport/api"
)

// threeProxies are p1 and p2, which answer, and p3, which does not. Each look at p1 finds ten more calls.
func threeProxies() *fake {
	var looks atomic.Uint64
	row := func(id string, serial, calls uint64) api.QueryDigest {
		return api.QueryDigest{ID: id, HostGroup: "g", Text: "select " + id, Serial: serial, QueryFigures: api.QueryFigures{Calls: calls, TotalUS: calls * 100}}
	}
	return &fake{handlers: map[string]handler{
		api.ProxyList: say(api.ProxyListAnswer{Proxies: []api.Proxy{{ID: "p1", Cluster: "c"}, {ID: "p2", Cluster: "c"}, {ID: "p3", Cluster: "c"}}}),
		api.ProxyDigests: func(body []byte) (any, error) {
			var r api.ProxyDigestsRequest
			err := json.Unmarshal(body, &r)
			switch {
			case r.Proxy == "c/p3":
				return api.ProxyDigestsAnswer{Unanswered: "it is not connected"}, err
			case r.Proxy == "c/p2":
				return api.ProxyDigestsAnswer{Process: "2", Digests: []api.QueryDigest{row("a", 1, 5)}, Displaced: api.QueryFigures{Calls: 2}}, err
			case r.From == 0:
				return api.ProxyDigestsAnswer{Process: "1", Digests: []api.QueryDigest{row("b", 1, 12)}, Next: 7}, err
			}
			return api.ProxyDigestsAnswer{Process: "1", Digests: []api.QueryDigest{row("a", 2, 10*looks.Add(1))}}, err
		},
		api.ProxySessions: func(body []byte) (any, error) {
			if strings.Contains(string(body), "c/p3") {
				return api.ProxySessionsAnswer{Unanswered: "it is not connected"}, nil
			}
			return api.ProxySessionsAnswer{Sessions: []api.ClientSession{{ID: 9, User: "app\x1b", State: "idle", Pinned: "a temporary table"}}}, nil
		},
		api.ProxySessionKill: say(api.ProxySessionKillAnswer{}),
	}}
}

func TestTopMerges(t *testing.T) {
	for window, want := range map[string][3]uint64{"0s": {2, 15, 29}, "1ms": {1, 10, 10}} {
		got := run{fake: threeProxies()}.do("proxy", "top", "-o", "json", "--for", window)
		var top proxies.TopAnswer
		if err := json.Unmarshal([]byte(got.out), &top); err != nil || len(top.Digests) == 0 {
			t.Fatalf("%v: %+v", err, got)
		}
		if got.code != ExitUnhealthy || len(top.Silent) != 1 || top.Silent[0].Proxy != "p3" || top.Digests[0].ID != "a" ||
			[3]uint64{uint64(len(top.Digests)), top.Digests[0].Calls, top.Total.Calls} != want {
			t.Errorf("--for %s: %+v", window, got)
		}
	}
}

func TestSessionsAndKill(t *testing.T) {
	f := threeProxies()
	got := run{fake: f}.do("proxy", "sessions", "--pinned")
	if got.code != ExitUnhealthy || !strings.Contains(got.err, "proxy p3") || !strings.Contains(got.out, "a temporary table") || strings.Contains(got.out, "\x1b") {
		t.Errorf("%+v", got)
	}
	for proxy, want := range map[string]int{"": ExitBadInput, "p3": ExitFailed, "p2": ExitOK} {
		if got := (run{fake: f}).do("proxy", "sessions", "kill", "9", "--reason", "r", "--proxy", proxy); got.code != want {
			t.Errorf("--proxy %q: %+v", proxy, got)
		}
	}
}
