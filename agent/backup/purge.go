package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

const needsTimeout = 10 * time.Second

// keeping says which files stay, besides those that another server needs.
type keeping struct {
	retention time.Duration // younger files stay
	archive   *uploader     // gets each file first; may be nil
	uncopied  bool          // without archive, a file stays unless an earlier backup has it
	standby   bool          // a file stays until the standby site has it
}

// purge is purgeFiles by the agent's own rules. requested is a backup's archive, or nil.
func (j *job) purge(ctx context.Context, paths []string, requested *uploader) error {
	j.enter(phasePurge)
	group, err := j.group()
	if err != nil {
		return err
	}
	up := requested
	if configured := j.uploader(j.Storage, group); j.Storage != nil && (up == nil || up.name() != configured.name()) {
		up = configured // a copy elsewhere would leave a gap in the archive that restores use
	}
	return j.purgeFiles(ctx, paths, keeping{retention: j.Retention, archive: up, uncopied: j.saved.HadStorage, standby: true})
}

// purgeFiles removes all files but the last, one by one, and stops at the first file that a guard keeps. The server can
// only remove a prefix of its files.
func (j *job) purgeFiles(ctx context.Context, paths []string, keep keeping) error {
	for i, next := range paths[1:] {
		kept, err := j.purgeFile(ctx, keep, paths[i], next)
		if err != nil {
			return err
		}
		if kept != "" {
			j.update(func(s *Job) { s.Kept = filepath.Base(paths[i]) + ": " + kept })
			return nil
		}
		j.update(func(s *Job) { s.Purged++ })
		j.metrics.purged.Inc()
	}
	return nil
}

// purgeFile removes the oldest file, or says why the file stays. The agent keeps the file open meanwhile, so the server
// does not free the disk blocks under its locks.
func (j *job) purgeFile(ctx context.Context, keep keeping, path, next string) (kept string, err error) {
	f, err := j.openClosed(path, next)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if keep.retention > 0 && time.Since(f.info.ModTime()) < keep.retention {
		return fmt.Sprintf("the file is younger than the retention of %v", keep.retention), nil
	}
	switch up := keep.archive; {
	case f.id == "": // no transactions
	case up != nil && j.verified[f.id] != up.name():
		if _, err := j.secure(ctx, up, f, false); err != nil {
			j.holder = api.HeldByArchive
			return "", err
		}
		j.enter(phasePurge)
	case up == nil && keep.uncopied && j.saved.Verified[f.id] == "":
		j.holder = api.HeldByRequests
		return "no backup has the file", nil
	}
	if kept := j.neededBy(ctx, f, keep); kept != "" {
		return kept, nil
	}
	if _, err := j.group(); err != nil {
		return "", err
	}
	if now, err := os.Stat(path); err != nil || !os.SameFile(now, f.info) {
		return "the file was replaced during the job", nil
	}
	j.purged.Store(*f.final)
	if err := j.files.PurgeBefore(ctx, next); err != nil {
		return "", err
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		j.holder = api.HeldByReader
		return "the server still uses the file", err
	}
	return "", nil
}

// neededBy says which datasource may still need a transaction of f, or returns "".
func (j *job) neededBy(ctx context.Context, f *logFile, keep keeping) string {
	ctx, cancel := context.WithTimeout(ctx, needsTimeout)
	defer cancel()
	needs, err := j.Needs(ctx)
	if err != nil {
		return "the positions of the other servers are unknown: " + err.Error()
	}
	if !keep.standby {
		needs = withinGroup(needs)
	}
	switch holders := lacking(needs, f); {
	case len(holders) == 0:
		return ""
	case holders[0].Unknown != "":
		return fmt.Sprintf("the position of %s is unknown: %s", holders[0].Address, holders[0].Unknown)
	default:
		return fmt.Sprintf("%s is at %q and still needs the file", holders[0].Address, holders[0].Position)
	}
}

// withinGroup leaves out the standby site, which must not fill a disk of the main site.
func withinGroup(needs []api.BinlogNeed) []api.BinlogNeed {
	return slices.DeleteFunc(slices.Clone(needs), func(n api.BinlogNeed) bool { return n.Address == site.StandbyNeed })
}

// lacking returns the datasources that are not known to have all of f.
func lacking(needs []api.BinlogNeed, f *logFile) (holders []api.BinlogNeed) {
	for _, n := range needs {
		position, err := gtid.Parse(n.Position)
		if err != nil {
			n.Unknown = err.Error()
		}
		if n.Unknown != "" || !position.Covers(f.final.Position()) {
			holders = append(holders, n)
		}
	}
	return holders
}
