package agent

import (
	"os"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// Files is the path of an agent's data directory. It gives the program around the agent its part of the files that
// internal/statefile/DESIGN.md lists.
type Files string

// ClearedByReset names the files that a reset sets aside. In this order, an interrupted reset is safe.
func (Files) ClearedByReset() (names []string) {
	for _, row := range statefile.ClearedBy(statefile.Reset) {
		names = append(names, row.Name)
	}
	return names
}

// Undeclared names the directory's entries that this version of the agent does not know.
func (f Files) Undeclared() ([]string, error) { return statefile.Undeclared(string(f)) }

// WithPaths returns cfg with the paths of the files that a mysql.Server keeps.
func (f Files) WithPaths(cfg mysql.Config) mysql.Config {
	cfg.TLSMemory = f.file(statefile.ReplicationTLS).Path()
	cfg.SourceNames = f.file(statefile.SourceNames).Path()
	cfg.LiftedSettings = f.file(statefile.Lifted).Path()
	cfg.KeptRelayLog = f.file(statefile.KeptRelayLog).Path()
	return cfg
}

// TunnelDir returns the directory of the agent's tunnel client.
func (f Files) TunnelDir() string { return f.file(statefile.Tunnel).Path() }

// ReadBackupPolicy returns the stored policy. Its ID is api.NoBackupPolicy if there is none, and after an error.
func (f Files) ReadBackupPolicy() (order api.BackupOrder, _ error) {
	if found, err := f.file(statefile.BackupPolicy).Read(&order); err != nil || !found {
		return api.BackupOrder{ID: api.NoBackupPolicy}, err
	}
	return order, nil
}

// WriteBackupPolicy stores a policy with its secrets, so that backups go on without keepers.
func (f Files) WriteBackupPolicy(order api.BackupOrder) error {
	return f.file(statefile.BackupPolicy).Write(order)
}

// ReadBackupSettings decodes what WriteBackupSettings has stored into the zero value that v points to.
func (f Files) ReadBackupSettings(v any) error {
	_, err := f.file(statefile.BackupSettings).Read(v)
	return err
}

// WriteBackupSettings stores what was last seen of the server's settings. A running Agent repeats a failed write.
func (f Files) WriteBackupSettings(v any) error { return f.file(statefile.BackupSettings).Write(v) }

// ReadRetention returns the last --backup-retention that was in force, or 0. Earlier releases have not recorded it, so for
// an agent that has used a repository under one of them it is the given one.
func (f Files) ReadRetention(given time.Duration) (last time.Duration, _ error) {
	if found, err := f.file(statefile.BackupRetention).Read(&last); found || err != nil {
		return last, err
	}
	for _, row := range []*statefile.Row{statefile.BackupCluster, statefile.FullBackup} {
		if _, err := os.Stat(f.file(row).Path()); err == nil {
			return given, nil
		}
	}
	return 0, nil
}

// WriteRetention stores what ReadRetention returns.
func (f Files) WriteRetention(inForce time.Duration) error {
	return f.file(statefile.BackupRetention).Write(inForce)
}

func (f Files) file(row *statefile.Row) statefile.File { return row.In(string(f)) }
