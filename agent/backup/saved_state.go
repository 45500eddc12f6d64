package backup

import (
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

// savedState is the content of binlogs.json: the last job, and which binary logs are known to be archived and so may be
// purged. It holds no storage credentials. Only the running job uses it, so it needs no lock.
type savedState struct {
	file statefile.File

	// HadStorage forbids the purge of files that are not archived, permanently. It does not stop the server's expiry.
	HadStorage bool `json:"hadStorage"`
	// Requested means that backups come only by requests that name a storage. Even a shortage of space waits for those.
	Requested bool `json:"requested,omitempty"`
	// Verified maps a closed file's identity to the archive in which the last backup found the file whole.
	Verified map[string]string `json:"verified,omitempty"`
	Job      Job               `json:"job"`
}

// AssumeWorst allows no purge without a new backup.
func (s *savedState) AssumeWorst(error) { s.HadStorage, s.Requested = true, true }

// readSavedState never fails, because the agent must start.
func readSavedState(dir string, log hclog.Logger) *savedState {
	s, file := new(savedState), statefile.Binlogs.In(dir)
	if _, err := file.Read(s); err != nil {
		log.Warn("cannot read the record of binlog backups", "error", err)
	}
	s.file = file
	if s.Job.Running {
		s.Job.Running, s.Job.Error = false, s.Job.Phase+": the agent stopped; repeat the request"
	}
	return s
}

func (s *savedState) write() error { return s.file.Write(s) }
