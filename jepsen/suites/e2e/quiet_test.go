package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestQuietAt200Groups counts the lines of a keeper and a proxy whose groups have no running server. The proxy asks again and
// again for each group's failover.
func TestQuietAt200Groups(t *testing.T) {
	fleet.Variant(t, "TestFleet")
	t.Parallel()
	const groups = 200
	ctx, f := limit(t, time.Minute), newFleet(t)
	_, err := f.StartKeepers(ctx, 1)
	succeeds(t, err)
	var absent [2]string
	for i := range absent {
		absent[i], err = f.Listen(f.Host(0), fleet.ProxyPort+1+i)
		succeeds(t, err)
	}
	document := fmt.Sprintf("basic: {config_name: shop, user: probe, password: '${file:%s}'}\nswitch: {auto_failover: true}\nhost_groups:\n", write(t, f, "pw", "x"))
	for i := range groups {
		at := func(address string) string {
			return strings.Replace(address, "127.0.0.1", fmt.Sprint("127.0.1.", i+1), 1)
		}
		document += fmt.Sprintf("  - {name: g%d, write: ['%s', '%s']}\n", i, at(absent[0]), at(absent[1]))
	}
	zeroctl(t, ctx, f, exitOK, "config", "push", write(t, f, "shop.yaml", document))
	_, err = f.StartProxy(ctx, fleet.ProxyConfig{Name: "p1", Cluster: "shop"})
	succeeds(t, err)

	// The leader remembers the time of a group's last refusal.
	var last time.Time
	awaitRequest := func() {
		eventually(t, ctx, settled, "another request for a failover", func(ctx context.Context) error {
			var list api.GroupListAnswer
			if err := ask(ctx, f, &list, "group", "show", "g0"); err != nil {
				return err
			}
			refused := list.Groups[0].Detail.Refused
			if refused == nil || !refused.Time.After(last) {
				return fmt.Errorf("the last refusal is %+v", refused)
			}
			last = refused.Time
			return nil
		})
	}
	for range 3 {
		awaitRequest()
	}
	// Each group logs that it writes. Every other line is about the start, or a sample of a warning.
	lines := grep(t, f, regexp.MustCompile(`.`))
	t.Logf("%d lines", len(lines))
	if len(lines) > groups+100 {
		t.Errorf("%d lines:\n%s", len(lines), strings.Join(lines[len(lines)-20:], "\n"))
	}
}
