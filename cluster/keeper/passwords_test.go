package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestUnreadablePasswords: status names the user, the proxy and the file, until the proxy can read it.
func TestUnreadablePasswords(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		everybody := slices.Concat(f.proxies, f.agents)
		f.beatAll(everybody...)
		reports := func(users *api.UserLogins) string {
			f.proxies[0].set(func(p *actor) { p.users = users })
			beatOnce(f.proxies)
			return f.problems()
		}
		text := reports(&api.UserLogins{Locked: map[string]string{"old": "no /etc/zero/old.pw"}, MoreLocked: 3, Unread: "no /etc/zero/probe.pw"})
		id := f.proxies[0].id
		for _, want := range []string{
			"user old of host group orders is locked out on " + id + ": no /etc/zero/old.pw",
			"host group orders has 3 more users whose password is unreadable",
			"its password or CA is unreadable on " + id + ", which would serve nobody after a restart: no /etc/zero/probe.pw",
		} {
			if !strings.Contains(text, want) {
				t.Errorf("status lacks %q:\n%s", want, text)
			}
		}
		if text := reports(&api.UserLogins{Users: 2}); strings.Contains(text, "locked out") || strings.Contains(text, "unreadable") {
			t.Errorf("after the files are back:\n%s", text)
		}
	})
}
