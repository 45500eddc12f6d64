package backups

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// snapshotFiles returns the stored states of a cluster, oldest first.
func (s *scene) snapshotFiles(clusterID string) []string {
	files, err := filepath.Glob(filepath.Join(s.bucketDir, group, "keepers", clusterID, "*.snap.zst"))
	s.must(err)
	return files
}

// snapshotOf waits until zeroctl fetches a snapshot of that cluster.
func (s *scene) snapshotOf(clusterID string) {
	s.Helper()
	s.await(func() error {
		result := s.zeroctl(s.backupArgs("fetch", "--force", "--snapshot", s.path("zero.snap"))...)
		return expect(result.Code == 0 && strings.Contains(result.Stdout, clusterID), "no snapshot of cluster %s: %+v", clusterID, result)
	})
}

func TestSnapshotFaults(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, "--backup-keepers-every=2s", "--backup-keepers-keep=2")
	id := s.adopted()
	s.snapshotOf(id)
	first := s.snapshotFiles(id)[0]
	s.await(func() error {
		_, err := os.Stat(first)
		return expect(os.IsNotExist(err), "the first snapshot has not expired: %v", err)
	})

	s.relay.set(http.MethodPut, "/keepers/", answer(http.StatusForbidden))
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute+patience)
	defer cancel()
	s.must(testkit.Poll(ctx, time.Second, func(context.Context) error {
		status := s.zeroctl("status", "-o", "json").Stdout
		return expect(strings.Contains(status, "snapshot-overdue"), "%s", status)
	}))
	s.Log(s.zeroctl("status").Stdout)
	_, metrics, err := fleet.Get(s.Context(), s.agents[0].URL("/metrics"))
	s.must(err)
	for _, name := range []string{"\nzero_backup_keepers_failures_total ", "\nzero_backup_keepers_overdue_seconds "} {
		s.must(expect(strings.Contains(string(metrics), name) && !strings.Contains(string(metrics), name+"0\n"), "%s has not risen", name))
	}

	files := s.snapshotFiles(id)
	s.must(os.WriteFile(files[len(files)-1], []byte("damage"), 0o600))
	s.refused("--as-of", s.backupArgs("fetch", "--force", "--snapshot", s.path("zero.snap"))...)
	s.refused("its checksum differs", s.backupArgs("verify")...)
	s.relay.heal()
	s.healthy()
}
