package clone

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// workName matches the work directory of a clone or a rewind.
var workName = regexp.MustCompile(`^\d{8}T\d{6}\.\d{3}Z(-rewind)?$`)

// DeleteOld deletes the data that clones and rewinds have replaced, and returns the directories. The server must answer,
// because the old data may otherwise be the only data that works.
func (r *Recipient) DeleteOld(ctx context.Context) (deleted []string, _ error) {
	r.starting.Lock()
	defer r.starting.Unlock()
	if r.running() != nil || r.rewinding.Load() {
		return nil, fmt.Errorf("%w: a clone or an in-place PITR of this server has not ended", ErrRefused)
	}
	has, err := r.cfg.Server.Contents(ctx)
	if err != nil {
		return nil, err
	}
	ps, err := placesOf(has.Layout, r.cfg.StateDir)
	if err != nil {
		return nil, err
	}
	for _, p := range ps {
		root := filepath.Dir(p.Work)
		entries, err := os.ReadDir(root)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return deleted, err
		}
		for _, e := range entries {
			if dir := filepath.Join(root, e.Name()); workName.MatchString(e.Name()) {
				if err := os.RemoveAll(dir); err != nil {
					return deleted, err
				}
				deleted = append(deleted, dir)
			}
		}
		removeEmpty(root)
	}
	return deleted, r.journal.expire(time.Now())
}
