package cluster

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Values of [Config.LogStore].
const (
	LogBolt = "boltdb" // hashicorp/raft-boltdb: log, term and vote in one file
	LogWAL  = "wal"    // hashicorp/raft-wal for the log; term and vote stay in raft.db
)

// memberLog is the log of a data directory with its manifest: sealed or walLog.
type memberLog interface {
	logStore
	get() manifest // with the range of the entries
	claim(member string) error
	clean() error
	replace(entry *raft.Log) error
	close() error
}

// openEntries opens the kind of log that the manifest names.
func openEntries(dir string, s *sealed, files walFiles, log hclog.Logger) (memberLog, error) {
	if s.get().segments == nil {
		return s, nil
	}
	return openWal(dir, s, files, log)
}

// ownLog opens the checksummed log and determines the directory's identity.
func ownLog(cfg Config, inner logStore, room *space, snapshots raft.SnapshotStore, known *identity, log hclog.Logger) (logs memberLog, id identity, err error) {
	dir := cfg.DataDir
	path := filepath.Join(dir, raftFile)
	s, found, err := openSealed(inner)
	if err != nil {
		return nil, id, fmt.Errorf("%w: %s: %w. %s", ErrDamaged, path, err, rejoinHint)
	}
	if !found && known != nil {
		return nil, id, fmt.Errorf("%w: %s is empty, but member %s (%s) had one. %s", ErrWiped, path, known.MemberID, known.Name, rejoinHint)
	}
	if !found && cfg.LogStore == LogWAL {
		if err := newWal(dir, s); err != nil {
			return nil, id, fmt.Errorf("open %s: %w", dir, err)
		}
	}
	if isWAL := s.get().segments != nil; isWAL != (cfg.LogStore == LogWAL) {
		log.Warn("the log stays in the store that this data directory was made with; for another one remove the member from the group, run `zerokeeper reset` and start it again as a new member", "dir", dir, "asked", cfg.LogStore)
	}
	if logs, err = openEntries(dir, s, walFiles{size: cfg.segmentSize, room: room.emergency}, log); err != nil {
		return nil, id, err
	}
	if id, err = owner(cfg.Name, dir, logs, snapshots, known); err != nil {
		return nil, id, errors.Join(err, logs.close())
	}
	return logs, id, nil
}

// owner returns the directory's identity, and claims a new directory.
func owner(name, dir string, logs memberLog, snapshots raft.SnapshotStore, known *identity) (identity, error) {
	used, err := raft.HasExistingState(logs, logs, snapshots)
	if err != nil {
		return identity{}, fmt.Errorf("open %s: %w", dir, err)
	}
	id, err := identityFor(name, dir, known, used)
	if err != nil {
		return identity{}, err
	}
	switch owner := logs.get().member; {
	case known == nil: // new, or its first start was cut short
		if err := logs.claim(id.MemberID); err != nil {
			return identity{}, fmt.Errorf("open %s: %w", dir, err)
		}
	case owner != id.MemberID:
		return identity{}, fmt.Errorf("%w: %s is of member %s, %s of member %s: the files of two keepers were mixed. %s", ErrForeign, filepath.Join(dir, raftFile), owner, identityFile, id.MemberID, rejoinHint)
	}
	return id, nil
}
