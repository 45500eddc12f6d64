package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
)

// Restore makes cfg.DataDir the directory of a new group's only member, with a saved state. The directory must be empty or new.
// As after [Offline.Alone], the group has a new cluster id, a higher epoch and frozen host groups.
// Restore also reads Name, Advertise and LogStore of cfg. A failure leaves the directory empty.
func Restore(cfg Config, saved *fsm.State) (Recovery, error) {
	if err := errors.Join(checkName(cfg.Name), checkAddress(cfg.Advertise)); err != nil {
		return Recovery{}, err
	}
	switch found, err := contents(cfg.DataDir); {
	case err != nil:
		return Recovery{}, fmt.Errorf("%w: %w", ErrDirectory, err)
	case len(found) > 0:
		return Recovery{}, fmt.Errorf("%w: %s is not empty: it has %s. Give an empty or new directory", ErrDirectory, cfg.DataDir, found[0].Name())
	}
	cfg.DiskReserve = 0 // the keeper's first start makes the reserve
	fresh, err := openStores(cfg, hclog.NewNullLogger())
	if errors.Is(err, ErrDirectory) { // another process has taken the directory meanwhile
		return Recovery{}, err
	}
	r := Recovery{Index: saved.Index() + 1, Term: max(saved.Term(), 1), Epoch: saved.Epoch() + 1, ClusterID: randomID(), Former: saved.ClusterID()}
	if err == nil {
		err = fresh.close()
	}
	if err == nil {
		err = beginIn(cfg, r, saved)
	}
	if err != nil {
		// An unfinished directory would start as a keeper without the state.
		return Recovery{}, errors.Join(err, empty(cfg.DataDir))
	}
	return r, nil
}

// beginIn begins the new group in the directory of a keeper that has never run.
func beginIn(cfg Config, r Recovery, saved *fsm.State) error {
	o, err := OpenOffline(cfg.DataDir, true, nil)
	if err != nil {
		return err
	}
	if err = o.begin(raft.Server{ID: raft.ServerID(o.id.MemberID), Address: raft.ServerAddress(cfg.Advertise)}, r, saved); err == nil {
		_, err = o.scan()
	}
	return errors.Join(err, o.Close())
}

// contents lists a directory that may be missing, or the root of a volume. What zerokeeper reset leaves does not count.
func contents(dir string) ([]fs.DirEntry, error) {
	found, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	ignored := []string{"lost+found", "before-reset", "former-keepers.json", "new-defaults"}
	return slices.DeleteFunc(found, func(e fs.DirEntry) bool { return slices.Contains(ignored, e.Name()) }), err
}

func empty(dir string) error {
	found, err := contents(dir)
	for _, e := range found {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}
