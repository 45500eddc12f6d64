package backups

import (
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestShortRetention(t *testing.T) {
	onlyLong(t)
	testkit.NeedMaria(t)
	confirmRetention(newPolicyScene(t, ""))
}

func TestMySQLShortRetention(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	confirmRetention(newPolicyScene(t, testkit.FlavorMySQL))
}

func confirmRetention(s *scene) {
	succeeds := func(args ...string) {
		result := s.zeroctl(args...)
		s.must(expect(result.Code == 0, "%q: %+v", args, result))
	}
	stored := func() []string {
		manifests, err := filepath.Glob(filepath.Join(s.bucketDir, group, "full/*.json"))
		s.must(err)
		return manifests
	}
	s.enable(0, "done on", append(s.storageFlags(""), "--drill-every", "0", "--every", "520w")...)
	succeeds("backup", "create", group)
	first := stored()[0]

	s.enable(0, "1 of 2 full backups will go", "--retention", "1s", "--yes")
	s.comesToSay("status -o json", "expiry-failed", "not confirmed")
	succeeds("backup", "create", group)
	s.enable(0, "for ever, until --retention-confirmed repeats 1 second")

	s.enable(0, "2 of 3 full backups will go", "--retention-confirmed", "1s")
	succeeds("backup", "create", group)
	s.await(func() error { return expect(stored()[0] != first, "%s is still there", first) })
}
