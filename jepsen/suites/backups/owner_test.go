package backups

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// adopted waits until the archive belongs to the keepers' cluster, and returns its id.
func (s *scene) adopted() (id string) {
	s.Helper()
	s.await(func() (err error) {
		id, err = owner.Of(s.Context(), s.archive)
		status := s.zeroctl("status").Stdout
		return expect(id != "" && strings.Contains(status, id), "the owner is %q, %v: %s", id, err, status)
	})
	return id
}

// TestOwner is about agents that take an archive without `zeroctl backup adopt`, which setup's do not.
func TestOwner(t *testing.T) {
	fleet.Variant(t, "TestContinuous")
	s := newScene(t, 1, "--backup-continuous", "--backup-keepers-every=1h", "--backup-exclusive=false")
	s.archived(0)
	first := s.adopted()
	s.snapshotOf(first)

	s.step("an archive without a record is adopted", func(s *scene) {
		s.must(s.agents[0].Kill())
		s.must(s.archive.Store.Delete(s.Context(), group+"/owner.json"))
		s.must(s.agents[0].Start(s.Context()))
		s.adopted()
	})
	s.step("recovered keepers adopt", func(s *scene) {
		s.must(s.keeper.Stop(s.Context()))
		result, err := s.fleet.Run(s.Context(), filepath.Join(s.bin, "zerokeeper"), "recover", "--data", s.path("k1", "data"), "--alone", "--yes")
		s.must(expect(err == nil && result.Code == 0, "recover: %+v, %v", result, err))
		s.must(s.keeper.Start(s.Context()))
		second := s.adopted()
		s.must(expect(second != first, "the cluster id has not changed"))
		s.snapshotOf(second)
		s.must(expect(len(s.snapshotFiles(first)) > 0, "the former cluster's snapshot is gone"))
	})
	s.step("a new cluster with a restored server adopts", func(s *scene) {
		stop := s.tally(0)
		s.fullBackup()
		stop()
		s.archived(0)
		lost := s.adopted()
		s.must(errors.Join(s.agents[0].Kill(), s.dbs[0].Kill(), s.keeper.Kill()))
		s.must(errors.Join(os.RemoveAll(s.dbs[0].DataDir()), os.RemoveAll(s.path("agent1", "data")), os.RemoveAll(s.path("k1", "data"))))
		s.fromStorage(new(restore.Report), "restore", "--dir", s.dbs[0].DataDir(), "--owner", "root")
		s.must(errors.Join(s.dbs[0].Start(s.Context()), s.keeper.Start(s.Context()), s.agents[0].Start(s.Context())))
		s.publish()
		s.must(expect(s.adopted() != lost, "the cluster id has not changed"))
	})
	s.step("another cluster is refused until the operator decides", func(s *scene) {
		s.must(s.agents[0].Kill())
		s.must(owner.Assign(s.Context(), s.archive, "production"))
		before := s.segmentsOf(0)
		s.sql(0, "RESET MASTER", "CREATE TABLE app.staging (id INT)", "INSERT INTO app.staging VALUES (1)", "INSERT INTO app.staging VALUES (2)")
		s.must(s.agents[0].Start(s.Context()))
		s.refused("belongs to cluster production", "status")
		s.refused("zeroctl backup adopt "+group, "backup", "create", group)
		s.must(expect(strings.Contains(s.zeroctl(s.backupArgs("adopt")...).Stdout, `"production"`), "adopt does not name the owner"))
		id, err := owner.Of(s.Context(), s.archive)
		s.must(expect(id == "production" && len(s.segmentsOf(0)) == len(before), "the archive has changed: %s, %v", id, err))

		s.awaitZeroctl(s.backupArgs("adopt", "--yes")...)
		s.await(func() error {
			status := s.zeroctl("status").Stdout
			alarmed := strings.Count(status, "must not write") > 1 // the failed backup remains
			return expect(!alarmed && len(s.segmentsOf(0)) > len(before), "%s", status)
		})
	})
}
