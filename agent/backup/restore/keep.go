package restore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	keptDir  = "zero-kept" // has the stage of a finished restore
	keptFile = "restore.json"
)

// kept describes the restore in a directory of Keep.
type kept struct {
	Asked  string        `json:"asked"` // see Request.asked
	Made   time.Time     `json:"made"`
	Base   full.Manifest `json:"base"`
	Report Report        `json:"report"`
	// Keys are the master keys of encrypted MySQL data. A replayed rotation makes one that no backup has.
	Keys []byte `json:"keys,omitempty"`
}

// asked names the archive and the target as the command line does.
func (r Request) asked() string {
	text, t := r.Archive.Group+" --storage "+r.Archive.Store.String(), r.Target
	for _, flag := range [][2]string{{"to-time", stamp(t.Time)}, {"to-gtid", t.GTIDText()}, {"before-gtid", t.BeforeText()}, {"as-of", stamp(t.AsOf)}, {"from", t.Backup}} {
		if flag[1] != "" && flag[1] != stamp(time.Time{}) {
			text += " --" + flag[0] + " " + flag[1]
		}
	}
	return text
}

// Keep is Inspect in a directory that stays, also if visit fails. A later call with the same archive and target restores
// nothing. Any other content of dir is ErrDirectory, so the private server never starts on another server's data.
func (r Request) Keep(ctx context.Context, dir string, visit func(context.Context, *sql.Conn) error) (Report, error) {
	began := time.Now()
	s, err := lockKept(dir)
	if err != nil {
		return Report{}, fmt.Errorf("%w: %w", ErrDirectory, err)
	}
	defer s.held.Close()
	var k kept
	switch found, err := durable.ReadJSON(s.path(keptFile), &k); {
	case err != nil:
		return Report{}, fmt.Errorf("%w: %w: remove %s", ErrDirectory, err, dir)
	case !found:
		if k, err = r.fill(ctx, s); err != nil {
			return Report{}, errors.Join(err, os.RemoveAll(s.dir))
		}
	case k.Asked != r.asked():
		return Report{}, fmt.Errorf("%w: %s has the restore of %q: give that target, or another directory", ErrDirectory, dir, k.Asked)
	default:
		k.Report.Warnings = append(k.Report.Warnings, fmt.Sprintf("this is the kept restore of %s, which has nothing that was archived later", stamp(k.Made)))
	}
	stays := "an unencrypted copy of the whole server stays in " + dir + ": remove it when you are done"
	r.say("reading the restored data")
	if err := r.revisit(ctx, s, k, visit); err != nil {
		return Report{}, fmt.Errorf("%w; %s", err, stays)
	}
	k.Report.Warnings, k.Report.Seconds = append(k.Report.Warnings, stays), time.Since(began).Seconds()
	return k.Report, nil
}

// lockKept returns the stage in dir. Only the caller may be able to write there, because the private server obeys its files.
func lockKept(dir string) (s *stage, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	held, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, held.Close())
		}
	}()
	info, badStat := held.Stat()
	names, badList := held.Readdirnames(0)
	if err := cmp.Or(badStat, badList); err != nil {
		return nil, err
	}
	for _, name := range names {
		if name != keptDir && name != "lost+found" {
			return nil, fmt.Errorf("%s is neither empty nor a kept restore: it holds %s", dir, name)
		}
	}
	if int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || info.Mode()&0o022 != 0 {
		return nil, fmt.Errorf("other users can write to %s: name a new directory", dir)
	}
	if err := syscall.Flock(int(held.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, fmt.Errorf("lock %s against another restore: %w", dir, err)
	}
	return &stage{dir: filepath.Join(dir, keptDir), held: held}, nil
}

// fill restores into s. The record comes last, so the next call starts over after a kill.
func (r Request) fill(ctx context.Context, s *stage) (k kept, err error) {
	if err := errors.Join(os.RemoveAll(s.dir), os.Mkdir(s.dir, 0o700)); err != nil {
		return k, fmt.Errorf("%w: %w", ErrDirectory, err)
	}
	k.Asked, k.Made = r.asked(), time.Now()
	work := filepath.Join(s.dir, "new")
	k.Report, err = r.run(ctx, work, false, func(done *stage) error {
		k.Base = r.base
		if f, _ := r.flavor.(mySQL); f.keys != nil {
			k.Keys = f.keys.Text()
		}
		return os.Rename(done.path(""), s.path(""))
	})
	if err != nil {
		return k, err
	}
	if err := errors.Join(os.Remove(work), mariabackup.Own(s.path(dataDir), -1, -1)); err != nil { // Own syncs every file
		return k, err
	}
	return k, durable.WriteJSON(s.path(keptFile), k)
}

// revisit starts the private server on a finished restore. It shuts the server down cleanly after a failed visit too.
func (r Request) revisit(ctx context.Context, s *stage, k kept, visit func(context.Context, *sql.Conn) error) error {
	f, err := flavorOf(ctx, k.Base)
	if err != nil {
		return err
	}
	if my, ok := f.(mySQL); ok && k.Keys != nil {
		keys, err := atrest.ParseKeyring(k.Keys)
		if err != nil {
			return err
		}
		my.keys = &keys
		f = my
	}
	settings, err := r.settingsOf(k.Base)
	if err != nil {
		return err
	}
	if err := errors.Join(settings.writeZone(s), os.WriteFile(s.path(relayLog), nil, 0o600)); err != nil {
		return err
	}
	var failure error
	err = f.serve(ctx, s, settings.zone(s), r.Options, func(ctx context.Context, db session) error {
		failure = visit(ctx, db.conn)
		return nil
	})
	return cmp.Or(failure, err)
}
