package cluster

import (
	"encoding/json"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Storage replaces a data directory in simulations. Checksums, manifest and
// startup scan work as in a directory. A write must be durable on return, and
// an error counts as a disk error.
//
// The log behaves like raft-boltdb's: entries may have any index and stay until
// deleted. A missing entry is raft.ErrLogNotFound. A missing key is an error
// with the text "not found".
type Storage interface {
	raft.LogStore
	raft.StableStore
	raft.SnapshotStore
	// ReadIdentity is what WriteIdentity last wrote, nil before the first time.
	ReadIdentity() ([]byte, error)
	// WriteIdentity replaces the identity as a whole. It is called with a lock
	// held and must not wait for other calls of the node.
	WriteIdentity(data []byte) error
	// Close is called once, when the node has ended.
	Close() error
}

// openStorage checks a Storage as finishOpen does a directory, and counts this
// start in its identity.
func openStorage(cfg Config, log hclog.Logger) (*stores, error) {
	s := cfg.Storage
	cfg.DataDir, cfg.LogStore = "the storage", LogBolt // for messages; nothing is read there
	known, err := storedIdentity(s)
	if err != nil {
		return nil, fmt.Errorf("open storage: %w", err)
	}
	logs, id, err := ownLog(cfg, s, nil, s, known, log)
	if err != nil {
		return nil, err
	}
	if err := logs.clean(); err != nil {
		return nil, fmt.Errorf("open storage: %w", err)
	}
	if id, err = id.settled(logs, storedSnapshots{s}); err != nil {
		return nil, fmt.Errorf("open storage: %w", err)
	}
	if _, err := scan(logs, storedSnapshots{s}, id.ClusterID); err != nil {
		return nil, err
	}
	if id, err = id.started(); err != nil {
		return nil, fmt.Errorf("%w: identity in the storage: %w", ErrDamaged, err)
	}
	if err := storeIdentity(s, id); err != nil {
		return nil, err
	}
	return &stores{log: logs, snapshots: s, identity: &holder{storage: s, id: id}, close: s.Close}, nil
}

// storedIdentity is nil before the first start.
func storedIdentity(s Storage) (*identity, error) {
	data, err := s.ReadIdentity()
	if data == nil || err != nil {
		return nil, err
	}
	id, err := decodeIdentity(data)
	if err != nil {
		return nil, fmt.Errorf("%w: identity in the storage: %w", ErrDamaged, err)
	}
	return &id, nil
}

func storeIdentity(s Storage, id identity) error {
	data, err := json.Marshal(id)
	if err == nil {
		err = s.WriteIdentity(data)
	}
	if err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	return nil
}

// Abort stops the node at once, without handing leadership over, as a crash
// would, and waits for it at most ten seconds. After it Close does nothing.
func (n *Node) Abort() error { return n.kill() }
