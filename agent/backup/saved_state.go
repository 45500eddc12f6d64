package backup

import (
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/durable"
)

// savedState is the content of binlogs.json: the last job, and which binary logs are known to be archived and so may be
// purged. It holds no storage credentials. Only the running job uses it, so it needs no lock.
type savedState struct {
	path string

	// HadStorage forbids the purge of files that are not archived, permanently. It does not stop the server's expiry.
	HadStorage bool `json:"hadStorage"`
	// Verified maps a closed file's identity to the archive in which the last backup found the file whole.
	Verified map[string]string `json:"verified,omitempty"`
	Job      Job               `json:"job"`
}

// readSavedState never fails, because the agent must start. An unreadable saved state allows no purge without a new backup.
func readSavedState(dir string, log hclog.Logger) *savedState {
	s := &savedState{path: filepath.Join(dir, "binlogs.json")}
	if _, err := durable.ReadJSON(s.path, s); err != nil {
		log.Warn("cannot read the record of binlog backups", "error", err)
		return &savedState{path: s.path, HadStorage: true}
	}
	if s.Job.Running {
		s.Job.Running, s.Job.Error = false, s.Job.Phase+": the agent stopped; repeat the request"
	}
	return s
}

func (s *savedState) write() error { return durable.WriteJSON(s.path, s) }
