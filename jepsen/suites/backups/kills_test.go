package backups

import (
	"crypto/rand"
	"net/http"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// binlogPhase names a request that a binlog backup makes in a phase.
type binlogPhase struct{ name, method, path string }

var binlogPhases = []binlogPhase{
	{"check", http.MethodGet, "/flush/"},
	{"upload", http.MethodPut, ".zst"},
	{"upload", http.MethodPut, ".json"},
	{"verify", http.MethodGet, ".zst"},
	{"manifest", http.MethodPut, "/flush/"},
}

// killDuring kills a process in a phase. The status must name the phase, and the repeated request must succeed.
func (s *scene) killDuring(phase binlogPhase, victim *fleet.Proc) {
	id, file := rand.Text(), s.note(0)
	reached, release := s.relay.hold(phase.method, phase.path)
	outcome := s.startBinlogBackup(0, id)
	s.await(reached)
	s.must(victim.Kill())
	release()
	err := <-outcome
	s.must(victim.Start(s.Context()))
	s.must(expect(s.oldestLog(0) <= file, "%s was purged", file))
	if job := s.binlogStatus(0).Job; victim != s.dbs[0].Proc { // after the flush, a backup needs only the files
		s.must(expect(err != nil && !job.Running && job.Error != "" && job.Phase == phase.name, "got %v and %v", err, job))
	}
	s.binlogBackup(0, id)
	s.archiveIsExact(0)
}

func TestBinlogBackupKills(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, "--binlog-retention=0")
	for _, victim := range []*fleet.Proc{s.agents[0].Proc, s.s3, s.dbs[0].Proc} {
		for _, phase := range binlogPhases {
			s.step(victim.Name()+" in "+phase.name, func(s *scene) {
				s.healthy()
				s.killDuring(phase, victim)
			})
		}
	}
	s.step("the keeper", func(s *scene) {
		file := s.note(0)
		s.must(s.keeper.Kill())
		job := s.binlogBackup(0, "without keepers")
		s.must(expect(job.Purged == 0 && s.oldestLog(0) <= file, "%v", job))
		s.archiveIsExact(0)
	})
}
