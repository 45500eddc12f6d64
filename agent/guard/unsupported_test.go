package guard

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/lease"
)

// TestGuardSparesUnsupportedServer: another server took the place of the one that the lease was for.
func TestGuardSparesUnsupportedServer(t *testing.T) {
	withGuard(t, func(s *stand) {
		s.server.mu.Lock()
		s.server.refuses = mysql.ErrUnsupported
		s.server.mu.Unlock()
		s.renew()
		s.agentDies()
		time.Sleep(2 * times.Lease) // of the fake clock
		if s.server.Dead(t.Context(), "") || !s.hasEnded() {
			t.Errorf("the guard did %q; ended: %v", s.server.did, s.hasEnded())
		}
	})
}

// TestGuardKnowsTheFlavor: a real server refuses the fence and the kill once it expects another flavor than its own.
func TestGuardKnowsTheFlavor(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for flavor, want := range map[mysql.Flavor]mysql.Flavor{mysql.MariaDB: mysql.MariaDB, mysql.MySQL: mysql.MySQL, "": "any"} {
			db := &flavored{expected: "any"}
			w := &watch{post: &Post{page: &page{}}, db: db, log: hclog.NewNullLogger(), now: lease.Now, parent: os.Getppid}
			w.post.ExpectFlavor(flavor)
			fence, kill := lease.Now(), lease.Now().Add(time.Hour)
			w.post.Arm(fence, kill)
			w.takeAway(t.Context(), fence, kill)
			if db.fencedAs != want {
				t.Errorf("in a group of %q, the fence expected %q", flavor, db.fencedAs)
			}
		}
	})
}

// flavored is a server that notes what it expected at its fence.
type flavored struct {
	Server
	expected, fencedAs mysql.Flavor
}

func (f *flavored) ExpectFlavor(flavor mysql.Flavor)  { f.expected = flavor }
func (f *flavored) SetReadOnly(context.Context) error { f.fencedAs = f.expected; return nil }
func (f *flavored) Dead(context.Context, string) bool { return false }
