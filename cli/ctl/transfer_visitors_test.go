package ctl

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestRulesForVisitorsAreNeverDropped(t *testing.T) {
	const add = "transfer add web --type http --host a.test --tunnel OFFICE --auth-code-ref ${env:S} --target web:80 "
	for _, c := range []struct {
		flags  string
		oldest uint32
		exit   int
		sent   string
	}{
		{"--allow-from 10.0.0.0/8,fd00::1 --proxy-protocol 2", 14, 0, "[10.0.0.0/8,fd00::1] v2"},
		{"--allow-from 10.0.0.0/8 --allow-from ::1,::2", 15, 0, "[10.0.0.0/8,::1,::2] v0"},
		{"", 13, 0, "[] v0"},
		{"--allow-from 10.0.0.0/8", 13, ExitRefused, ""},
		{"--proxy-protocol 1", 0, ExitRefused, ""},
		{"--allow-from=", 14, ExitUsage, ""},
	} {
		f, sent := relays(), ""
		f.handlers[api.ClusterView] = say(upgrade(14, c.oldest, 14))
		f.handlers[api.TransferAdd] = func(body []byte) (any, error) {
			var request api.TransferAddRequest
			err := json.Unmarshal(body, &request)
			sent = fmt.Sprintf("[%s] v%d", request.AllowFrom, request.ProxyProtocol)
			return api.Written{Index: 42}, err
		}
		if got := f.run(strings.TrimSpace(add + c.flags)); got.code != c.exit || sent != c.sent {
			t.Errorf("%+v: sent %q, and ended with %+v", c, sent, got)
		}
	}
}

func TestNewListenersNeedNewKeepers(t *testing.T) {
	const add = "transfer add t --tunnel OFFICE --auth-code-ref ${env:S} --target web:80 "
	for _, flags := range []string{"--port 2222", "--type udp --port 53", "--type tls --host *.a.test"} {
		for oldest, exit := range map[uint32]int{13: ExitRefused, 14: 0} {
			f := relays()
			f.handlers[api.ClusterView] = say(upgrade(14, oldest, 14))
			if got := f.run(add + flags); got.code != exit {
				t.Errorf("%s with a keeper of level %d: %+v", flags, oldest, got)
			}
		}
	}
}
