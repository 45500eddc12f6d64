package upgrade

import (
	"context"
	"encoding/json"
	"errors"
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
	for _, name := range release.Names() {
		t.Run(name, func(t *testing.T) { newEmptySite(t, name).restoreKeeper(todaysPrograms(t)) })
	}
}

// TestStoredKeepers starts today's keepers on the directories of a release's stopped ones.
func TestStoredKeepers(t *testing.T) {
	for _, name := range release.Names() {
		for _, store := range []string{"boltdb", "wal"} {
			t.Run(name+"-"+store, func(t *testing.T) { newEmptySite(t, name).reopenKeepers(name, store) })
		}
	}
}

// newEmptySite returns a site that has a release's programs, and runs none yet.
func newEmptySite(t *testing.T, from string) *site {
	today := todaysPrograms(t)
	fleet.OldData(t, from)
	t.Parallel()
	fleet.Reserve(t, fleet.Idle)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx, bin: t.TempDir()}
	s.install(release.Dir(today, from))
	s.Stage = &stage.Stage{Fleet: fleet.ForTest(t, fleet.Options{BinDir: s.bin, Trust: api.TrustOpen, Legacy: everyRelease})}
	return s
}

func (s *site) reopenKeepers(from, store string) {
	cfg := fleet.KeeperConfig{Args: append([]string{"--log-store", store}, smallLogs...)}
	var err error
	s.Keepers, err = s.Fleet.NewKeepers(s.ctx, cfg, cfg, cfg)
	s.must(err)
	s.startKeepers()
	s.runsRelease(from, true)
	s.push(s.freeAddr())
	notes := 0
	note := func() {
		notes++
		s.ctl("section", "put", "site", fmt.Sprint(notes), fmt.Sprintf("<note %d>", notes))
	}
	s.eventually("every keeper has a snapshot", func() error {
		note()
		for _, k := range s.Keepers {
			if saved, err := filepath.Glob(filepath.Join(s.dataDir(k.Proc), "snapshots", "*[0-9]")); len(saved) == 0 {
				return errors.Join(fmt.Errorf("%s has none", k.Name()), err)
			}
		}
		return nil
	})
	note()
	former := s.view()
	for _, k := range s.Keepers {
		s.must(k.Stop(s.ctx))
	}

	s.install(todaysPrograms(s.t))
	s.startKeepers()
	s.runsRelease(from, false)
	if now := s.view(); now.ClusterID != former.ClusterID || now.Epoch != former.Epoch || len(now.Groups) != 1 {
		s.t.Errorf("the keepers have %+v, after %+v", now, former)
	}
	note()
	for i := 1; i <= notes; i++ {
		if got := s.ctl("section", "get", "site", fmt.Sprint(i)); !strings.Contains(got, fmt.Sprintf("<note %d>", i)) {
			s.t.Errorf("section %d has %q", i, got)
		}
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
	ClusterID    string
	Epoch        uint64
	FeatureLevel uint32
	Groups       []struct {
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
