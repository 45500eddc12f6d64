package e2e

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// A closed keeper keeps a viewer, a client and a plain caller of op 0 to what docs/operate/security.md#roles gives them.
func TestRolesInAClosedFleet(t *testing.T) {
	t.Parallel()
	ctx, f := limit(t, 2*time.Minute), fleet.ForTest(t, fleet.Options{Trust: api.TrustClosed})
	if _, err := f.StartKeepers(ctx, 1); err != nil {
		t.Fatal(err)
	}
	// run wants zeroctl to succeed, or else to fail with that text.
	run := func(identity, refusal, command string, more ...string) {
		t.Helper()
		res, err := f.Zeroctl(ctx, append(append(strings.Fields(command), more...), "--identity", identity)...)
		if err != nil || (res.Code == 0) != (refusal == "") || !strings.Contains(res.Stderr, refusal) {
			t.Fatalf("zeroctl %s as %s: %v, exit %d: %s%s", command, filepath.Base(identity), err, res.Code, res.Stdout, res.Stderr)
		}
	}
	operator, viewer, client := f.IdentityFile(), filepath.Join(t.TempDir(), "viewer.pem"), filepath.Join(t.TempDir(), "client.pem")
	run(operator, "", "trust issue viewer vera --out", viewer)
	run(operator, "", "trust issue client shop --prefix shop- --out", client)

	run(client, "", "section put shop-1 role primary")
	run(client, "may use only ids", "section put bank-1 role primary")
	run(client, `not for the role "client"`, "group list")
	run(viewer, "", "section get shop-1 role")
	run(viewer, "", "group list")
	run(viewer, `not for the role "viewer"`, "section put shop-1 role replica")
	run(viewer, `not for the role "viewer"`, "snapshot save", filepath.Join(t.TempDir(), "snapshot"))
	run(viewer, `not for the role "viewer"`, "trust reopen")

	run(operator, "", "trust revoke viewer vera")
	run(viewer, "vera is revoked", "group list")
	testkit.Eventually(t, "the refused connection is an event", func() bool {
		events, err := f.Ctl(ctx, "events", "--by", "vera", "-o", "json")
		return err == nil && strings.Contains(events, "vera is revoked")
	})

	refused := func(id string) bool {
		err := plainPut(ctx, f.KeeperAddrs(), id, "role", "primary")
		if err != nil && !(errors.Is(err, errFailed) && strings.Contains(err.Error(), "the fleet is closed")) {
			t.Fatalf("a plain update of %s: %v", id, err)
		}
		return err != nil
	}
	if !refused("host-1") {
		t.Error("plain op 0 passes without a rule")
	}
	run(operator, "", "trust allow --op0 127.0.0.0/8=host-")
	testkit.Eventually(t, "plain op 0 passes by the rule", func() bool { return !refused("host-1") })
	if !refused("shop-1") {
		t.Error("plain op 0 passes outside its prefix")
	}
}
