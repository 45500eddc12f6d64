package e2e

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestRotatedContainers(t *testing.T) {
	rotatedContainers(t, testkit.FlavorMariaDB)
}

func TestMySQLRotatedContainers(t *testing.T) {
	testkit.NeedMySQL(t)
	rotatedContainers(t, testkit.FlavorMySQL)
}

// rotatedContainers starts containers whose mounted passwords a rotation has outdated.
func rotatedContainers(t *testing.T, flavor string) {
	fleet.Variant(t, "the scene passwords of the hosts suite")
	t.Parallel()
	ctx := limit(t, 15*time.Minute)
	s := startSupervised(t, ctx, flavor)
	s.healthy(t, ctx)
	s.ctl(t, ctx, "secret", "rotate")
	s.refuseMountedPasswords(t, ctx)
	s.handsOver(t, ctx)
	s.apply(t, ctx)
	s.refuseMountedPasswords(t, ctx)

	primary := s.primary(t, ctx)
	emptied := s.pods[slices.IndexFunc(s.pods, func(p *pod) bool { return p != primary })]
	succeeds(t, emptied.Stop(ctx), os.RemoveAll(emptied.file("mysql")), os.Remove(emptied.file("agent/passwords.json")), emptied.Launch())
	s.ready(t, ctx)
	s.healthy(t, ctx)
	s.refuseMountedPasswords(t, ctx)
	s.nothingLost(t, ctx)
	s.fencesAlone(t, ctx)
}

func (s *supervised) refuseMountedPasswords(t *testing.T, ctx context.Context) {
	t.Helper()
	for _, p := range s.pods {
		for user, file := range map[string]string{"zero_agent": "agent", "zero_probe": "probe"} {
			err := s.login(t, user, "fleet/"+file+".password", "unix("+p.file("run/mysqld.sock")+")/").PingContext(ctx)
			if mysql.RefusalOf(err) != mysql.RefusedPassword {
				t.Errorf("%s: the old password of %s: %v", p.Name(), user, err)
			}
		}
	}
}
