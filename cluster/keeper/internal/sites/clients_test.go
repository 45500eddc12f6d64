package sites_test

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestMoveNamesWhatChangesForClients(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		configure := func(f *fleet, keys string) {
			user := "users:\n  - {name: web, password: old, host_group: orders, " + keys + "}\n"
			f.must(api.ConfigPush, api.ConfigPushRequest{Content: document + user}, nil)
			time.Sleep(2 * time.Second) // simulated: heartbeats
		}
		dry := promote
		dry.Apply = false
		configure(a, "second_password: new")
		b.refuses("new password of web", api.SitePromote, promote)

		configure(a, "networks: [10.0.0.0/8]")
		mentions(t, b.plan(api.SitePromote, dry).Warnings, "an entry only", "networks only")

		configure(b, "networks: [10.1.0.0/16]")
		if warnings := b.plan(api.SitePromote, dry).Warnings; len(warnings) > 0 {
			t.Errorf("equal sites give %q", warnings)
		}
	})
}
