package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// backupManifest marks a backup id as complete.
type backupManifest struct {
	Format  int            `json:"format"`
	ID      string         `json:"id"`
	Server  string         `json:"server"`
	Created time.Time      `json:"created"`
	Files   []archivedFile `json:"files"`
}

// archivedFile sums up a file's chain. The manifests in the directory Log have the checksums.
type archivedFile struct {
	File      string    `json:"file"`
	Log       string    `json:"log"`
	Size      int64     `json:"size"` // bytes up to the last transaction's end
	Stored    int64     `json:"stored"`
	FirstGTID string    `json:"firstGtid"`
	LastGTID  string    `json:"lastGtid"`
	FirstTime time.Time `json:"firstTime"`
	LastTime  time.Time `json:"lastTime"`
}

func summarize(chain []Segment) archivedFile {
	first, last := chain[0], chain[len(chain)-1]
	f := archivedFile{File: first.File, Log: first.Log, Size: last.To,
		FirstGTID: first.FirstGTID, FirstTime: first.FirstTime, LastTime: last.LastTime}
	for _, s := range chain {
		f.Stored, f.LastGTID = f.Stored+s.Stored, cmp.Or(s.LastGTID, f.LastGTID)
	}
	return f
}

func (f archivedFile) addTo(j *Job) {
	j.Files, j.Bytes, j.Stored, j.LastGTID = j.Files+1, j.Bytes+f.Size, j.Stored+f.Stored, cmp.Or(f.LastGTID, j.LastGTID)
}

func (a Archive) backupKey(id string) string {
	return path.Join(store.Name(a.Group), "flush", store.Name(id)+manifestSuffix)
}

// findBackup returns this server's manifest of id, or nil if id is unused.
func (u *uploader) findBackup(ctx context.Context, id string) (*backupManifest, error) {
	var m backupManifest
	switch err := store.GetJSON(ctx, u.Store, u.backupKey(id), &m); {
	case errors.Is(err, store.ErrNotFound):
		return nil, nil
	case errors.Is(err, store.ErrCorrupt), err == nil && m.ID != id:
		return nil, fmt.Errorf("%w: %s exists and is not its manifest; choose another id", ErrIDTaken, u.backupKey(id))
	case err != nil:
		return nil, err
	case m.Server != u.server:
		return nil, fmt.Errorf("%w: %q is a backup of %s; choose another id", ErrIDTaken, id, m.Server)
	}
	return &m, nil
}

func (j *job) backup(ctx context.Context, id string, to store.Store) error {
	// Even after a failed backup, the operator expects that no file is purged without a copy.
	j.saved.HadStorage = true
	j.saved.Requested = j.Storage == nil
	j.record(j.status())
	group, err := j.group()
	if err != nil {
		return err
	}
	if err := j.Unfiltered(ctx); err != nil {
		return err
	}
	up := j.uploader(to, group)
	if m, err := up.findBackup(ctx, id); err != nil {
		return err
	} else if m != nil {
		for _, f := range m.Files {
			j.update(f.addTo)
		}
		return nil
	}
	if err := j.flush(ctx); err != nil {
		return err
	}
	paths, err := j.settledFiles(ctx)
	if err != nil {
		return err
	}
	files, err := j.secureAll(ctx, up, paths)
	if err != nil {
		return err
	}
	if _, err := j.archiveHeld(ctx, j.uploader(cmp.Or(j.Storage, to), group), filepath.Dir(paths[0])); err != nil {
		return err
	}
	j.enter(phaseManifest)
	if _, err := up.findBackup(ctx, id); err != nil { // another server may have taken the id meanwhile
		return err
	}
	m := backupManifest{format, id, up.server, time.Now().UTC(), files}
	if j.Server.Flavor() == mysql.MySQL {
		m.Format = MySQLFormat
	}
	if err := store.PutJSON(ctx, to, up.backupKey(id), m); err != nil {
		return err
	}
	if err := j.purge(ctx, paths, up); err != nil { // the backup is complete regardless
		j.metrics.failures.WithLabelValues(phasePurge).Inc()
		j.update(func(s *Job) { s.Kept = "the purge failed: " + err.Error() })
	}
	return nil
}

// secureAll archives all files but the last, and notes them in the saved state.
func (j *job) secureAll(ctx context.Context, up *uploader, paths []string) ([]archivedFile, error) {
	j.enter(phaseUpload)
	files, verified := []archivedFile{}, map[string]string{}
	for i, next := range paths[1:] {
		f, err := j.openClosed(paths[i], next)
		if err != nil {
			return nil, err
		}
		var chain []Segment
		if f.id != "" {
			chain, err = j.secure(ctx, up, f, j.saved.Verified[f.id] == up.name())
			verified[f.id] = up.name()
		}
		f.Close()
		if err != nil {
			return nil, err
		}
		if len(chain) > 0 {
			files = append(files, summarize(chain))
			j.update(files[len(files)-1].addTo)
		}
	}
	j.saved.Verified = verified
	return files, nil
}
