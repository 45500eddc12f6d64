package core

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/durable"
)

// keptPrefix begins the names of the kept files. They lie beside the relay log, because a hard link cannot leave its file
// system, and MariaDB would take a directory for a database.
const keptPrefix = "zero-kept-"

// KeptLog is a relay log that the server has deleted, and whose transactions the replica fetches again (R53).
type KeptLog struct {
	Files   []string `json:"files"`   // hard links, oldest first
	GTID    string   `json:"gtid"`    // the position at their end; empty: they count for nothing
	Sources []string `json:"sources"` // the servers that had all of it
}

// KeptLogs stores at most one KeptLog. All methods but Get need the change lock.
type KeptLogs struct {
	path string // empty: nothing is kept
	log  hclog.Logger
	last atomic.Pointer[KeptLog] // nil: not read yet
}

// Get returns the kept log, which has no files if there is none. It reads the disk only while there is one, because a clone
// or a rewind may clear the record.
func (k *KeptLogs) Get() (kept KeptLog, err error) {
	last := k.last.Load()
	if k.path == "" || last != nil && len(last.Files) == 0 {
		return kept, nil
	}
	found, err := statefile.KeptRelayLog.At(k.path).Read(&kept)
	if errors.Is(err, durable.ErrDamaged) {
		k.log.Warn("the kept relay log is not known any more, so a failover cannot apply it", "error", err)
	} else if err != nil {
		return kept, err
	}
	if !found && last != nil {
		return KeptLog{Files: last.Files}, nil
	}
	k.last.CompareAndSwap(nil, &KeptLog{Files: kept.Files})
	for _, file := range kept.Files {
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			return KeptLog{Files: kept.Files}, nil
		} else if err != nil {
			return KeptLog{}, err
		}
	}
	return kept, nil
}

// Keep durably replaces the kept log by links to the files of relay. The receiver must be stopped. The applier may run, and
// delete the files that it has applied.
func (k *KeptLogs) Keep(relay KeptLog) error {
	was, err := k.Get()
	if err != nil {
		return err
	}
	kept := relay
	if kept.Files, err = linkAll(relay.Files); err == nil {
		err = statefile.KeptRelayLog.At(k.path).Write(kept)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("keep the relay log: %w", err), removeLinks(relay.Files[0], was.Files))
	}
	k.last.Store(&kept)
	return removeLinks(kept.Files[0], kept.Files)
}

// linkAll returns synced links to the files that still exist.
func linkAll(files []string) (links []string, _ error) {
	dir, set := filepath.Dir(files[0]), keptPrefix+rand.Text()[:8]+"-"
	for _, file := range slices.Backward(files) {
		link := filepath.Join(dir, set+relayName(file))
		if err := os.Link(file, link); errors.Is(err, os.ErrNotExist) && len(links) > 0 {
			break
		} else if err != nil {
			return nil, err
		}
		f, err := os.Open(link)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return nil, err
		}
		links = append(links, link)
	}
	slices.Reverse(links)
	return links, durable.SyncDir(dir)
}

// relayName returns the server's name for a file of the relay log, or for a link to one.
func relayName(path string) string {
	name, isLink := strings.CutPrefix(filepath.Base(path), keptPrefix)
	if isLink {
		_, name, _ = strings.Cut(name, "-")
	}
	return name
}

// removeLinks deletes the links to the relay log that file belongs to, also those of an agent that was killed. Another
// server's relay log may share the directory.
func removeLinks(file string, except []string) error {
	base := func(path string) string { return strings.TrimSuffix(relayName(path), filepath.Ext(path)) }
	dir := filepath.Dir(file)
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if strings.HasPrefix(entry.Name(), keptPrefix) && base(path) == base(file) && !slices.Contains(except, path) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// Drop deletes the kept log, if there is one.
func (k *KeptLogs) Drop() error {
	kept, err := k.Get()
	if err != nil || len(kept.Files) == 0 {
		return err
	}
	if err := removeLinks(kept.Files[0], nil); err != nil {
		return fmt.Errorf("delete the kept relay log: %w", err)
	}
	if err := statefile.KeptRelayLog.At(k.path).Remove(); err != nil {
		return err
	}
	k.last.Store(&KeptLog{})
	k.log.Info("deleted the kept relay log", "position", kept.GTID)
	return nil
}

// PutAt replaces as many closed files of the relay log by the kept ones, which stay.
func (l KeptLog) PutAt(places []string) error {
	for i, file := range l.Files {
		link := filepath.Join(filepath.Dir(file), keptPrefix+rand.Text()[:8]+"-"+relayName(file))
		if err := os.Link(file, link); err != nil {
			return err
		}
		if err := os.Rename(link, places[i]); err != nil {
			return err
		}
	}
	return nil
}
