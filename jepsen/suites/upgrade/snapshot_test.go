package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/transport/api"
)

// TestSavedSnapshots restores a keeper from a file that a release has saved.
// The host group then moves to other addresses, as docs/by-hand/operate.md says. No server runs at any of them.
func TestSavedSnapshots(t *testing.T) {
	today := todaysPrograms(t)
	for _, name := range release.Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fleet.Reserve(t, fleet.Idle)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			s := &site{t: t, ctx: ctx, bin: t.TempDir()}
			s.install(release.Dir(today, name))
			s.Stage = &stage.Stage{Fleet: fleet.ForTest(t, fleet.Options{BinDir: s.bin, Trust: api.TrustOpen, Legacy: everyRelease})}
			s.restoreKeeper(today)
		})
	}
}

func (s *site) restoreKeeper(today string) {
	keepers, err := s.Fleet.StartKeepers(s.ctx, 1)
	s.must(err)
	k, saved := keepers[0], filepath.Join(s.t.TempDir(), "zero.snap")
	lost, successor := s.freeAddr(), s.freeAddr()
	s.push(lost)
	s.ctl("section", "put", "site", "note", "kept")
	former := s.view()
	s.ctl("snapshot", "save", saved)
	s.must(k.Stop(s.ctx))
	s.must(os.RemoveAll(s.dataDir(k.Proc)))

	s.install(today)
	result, err := s.Fleet.Run(s.ctx, filepath.Join(today, "zerokeeper"),
		"restore", "--snapshot", saved, "--data", s.dataDir(k.Proc), "--name", k.Name(), "--listen", k.Addr())
	s.must(err)
	if result.Code != 0 {
		s.t.Fatalf("restore: %+v", result)
	}
	s.must(k.Start(s.ctx))
	now := s.view()
	if now.ClusterID == former.ClusterID || now.Epoch != former.Epoch+1 || len(now.Groups) != 1 || now.Groups[0].Frozen == "" {
		s.t.Fatalf("want a new cluster id, the next epoch and a frozen group: %+v, after %+v", now, former)
	}
	if note := s.ctl("section", "get", "site", "note"); !strings.Contains(note, "kept") {
		s.t.Errorf("the section has %q", note)
	}

	s.push(lost, successor)
	s.ctl("group", "thaw", stage.Group, "--primary", successor, "--reason", "the site was lost", "--yes")
	s.push(successor)
	if g := s.view().Groups[0]; g.Frozen != "" || g.Primary != successor || !g.Suspended {
		s.t.Errorf("after the move to %s: %+v", successor, g)
	}
}

// push publishes a configuration with one host group.
func (s *site) push(servers ...string) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "shop.yaml")
	s.must(os.WriteFile(file, fmt.Appendf(nil, `
basic: {config_name: shop, user: probe, password: "${env:PROBE}"}
host_groups: [{name: %s, write: "%s"}]
users: [{name: app, password: "${env:APP}", host_group: %[1]s}]
`, stage.Group, strings.Join(servers, ", ")), 0o600))
	s.ctl("config", "push", file)
}

// clusterView is a part of the status.
type clusterView struct {
	ClusterID string
	Epoch     uint64
	Groups    []struct {
		Primary   string
		Frozen    string
		Suspended bool
	}
}

// view returns the status, whose exit code reports the missing servers.
func (s *site) view() (v clusterView) {
	s.t.Helper()
	result, err := s.Fleet.Run(s.ctx, filepath.Join(s.bin, "zeroctl"), "--keepers", s.Fleet.KeeperAddrs(), "status", "-o", "json")
	s.must(err)
	s.must(json.Unmarshal([]byte(result.Stdout), &v))
	return v
}
