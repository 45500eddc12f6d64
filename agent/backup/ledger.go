package backup

import (
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/durable"
)

// ledger is what survives a restart. It holds no keys. Only the running job uses the ledger.
type ledger struct {
	path string

	// HadStorage forbids the purge of files that are not archived, permanently.
	HadStorage bool `json:"hadStorage"`
	// Verified maps a closed file's identity to the archive in which the last backup found the file whole.
	Verified map[string]string `json:"verified,omitempty"`
	Job      Job               `json:"job"`
}

// readLedger never fails, because the agent must start. An unreadable ledger allows no purge without a new backup.
func readLedger(dir string, log hclog.Logger) *ledger {
	l := &ledger{path: filepath.Join(dir, "binlogs.json")}
	if _, err := durable.ReadJSON(l.path, l); err != nil {
		log.Warn("cannot read the record of binlog backups", "error", err)
		return &ledger{path: l.path, HadStorage: true}
	}
	if l.Job.Running {
		l.Job.Running, l.Job.Error = false, l.Job.Phase+": the agent stopped; repeat the request"
	}
	return l
}

func (l *ledger) write() error { return durable.WriteJSON(l.path, l) }
