package clone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	// reserve is the free space at which a copy ends, because the running server needs the volume too.
	reserve = 16 << 20
	// scratch is the room for the temporary tablespace and the first logs of a server that starts on the copy.
	scratch = 16 << 20
)

// uncounted matches the files that a copy needs too, but that a donor's size leaves out: the redo log, and MySQL's
// dictionary and doublewrite files. The recipient's own give their size.
var uncounted = regexp.MustCompile(`^(ib_logfile\d+|#innodb_redo|mysql\.ibd|#ib_\d+_\d+\.b?dblwr)$`)

// room is the space for a copy on the volume of a data directory, in bytes.
type room struct {
	dir    string
	free   int64
	least  int64 // what the copy takes
	need   int64 // the same, with a margin for its growth
	own    int64 // what deleting the server's data would free
	copies []keptCopy
}

// keptCopy is data that an earlier clone has left on the volume.
type keptCopy struct {
	kept
	size int64
}

// measure returns the room for a copy of that size.
func (r *Recipient) measure(l mysql.Layout, ps places, size int64) (room, error) {
	disk, err := durable.VolumeOf(ps[0].Dir)
	if err != nil {
		return room{}, err
	}
	var volume unix.Stat_t
	if err := unix.Stat(ps[0].Dir, &volume); err != nil {
		return room{}, fmt.Errorf("examine %s: %w", ps[0].Dir, err)
	}
	m := room{dir: ps[0].Dir, free: disk.Free}
	overhead := int64(reserve + scratch)
	for _, p := range ps {
		entries, err := os.ReadDir(p.Dir)
		if err != nil {
			return m, err
		}
		for _, e := range entries {
			if !p.moves(e.Name()) {
				continue
			}
			used, length, err := usage(filepath.Join(p.Dir, e.Name()), volume)
			if err != nil {
				return m, err
			}
			if freed(l, e) {
				m.own += used
			}
			if uncounted.MatchString(e.Name()) {
				overhead += length
			}
		}
	}
	for _, k := range r.journal.read().Kept {
		used, _, err := usage(k.Dir, volume)
		if err != nil {
			return m, err
		}
		m.copies = append(m.copies, keptCopy{k, used})
	}
	grown := max(size, r.outgrown.Load())
	m.least, m.need = size+overhead, grown+grown/10+overhead
	return m, nil
}

// freed reports whether deleting first removes an entry of the server's data. MySQL's plugin drops only the databases and the
// binary log, and checks its room afterwards. The system's tablespaces stay until the restart.
func freed(l mysql.Layout, e fs.DirEntry) bool {
	database := e.IsDir() && e.Name()[0] != '#' && !slices.Contains([]string{"mysql", "sys", "performance_schema"}, e.Name())
	binlog := len(l.Logs) > 0 && numbered.ReplaceAllString(e.Name(), "") == filepath.Base(l.Logs[0])
	return l.Version.Flavor != mysql.MySQL || database || binlog
}

// usage returns the allocated bytes and the length of the files below root that are on a volume.
func usage(root string, volume unix.Stat_t) (used, length int64, err error) {
	err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		var file unix.Stat_t
		if err == nil {
			err = unix.Lstat(path, &file)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist): // dropped meanwhile
		case err != nil:
			return fmt.Errorf("measure %s: %w", path, err)
		case file.Dev == volume.Dev:
			used, length = used+file.Blocks*512, length+file.Size
		}
		return nil
	})
	return used, length, err
}

// short is nil if the copy fits beside everything else.
func (m room) short() error {
	if m.free >= m.need {
		return nil
	}
	return fmt.Errorf("the copy needs %d MiB beside the old data, and %s has %d MiB free: %w", m.need>>20, m.dir, m.free>>20, unix.ENOSPC)
}

// withoutCopies returns the free space after deleting the kept copies, oldest first, until the new one fits. Those kept
// since before the returned time must go for that.
func (m room) withoutCopies() (free int64, before time.Time) {
	free = m.free
	for _, c := range m.copies {
		if free < m.need && c.size > 0 {
			free, before = free+c.size, c.Since.Add(time.Nanosecond)
		}
	}
	return free, before
}

// keepReserve fails when a running copy is about to fill the volume of dir. The donor's writes can make a copy much larger
// than its offer, so the next clone counts with at least the bytes that were copied.
func (r *Recipient) keepReserve(dir string, copied int64) error {
	disk, err := durable.VolumeOf(dir)
	if err != nil || disk.Free >= reserve {
		return err
	}
	r.outgrown.Store(copied)
	return fmt.Errorf("the copy was stopped after %d MiB, because %s has only %d MiB free: %w", copied>>20, dir, disk.Free>>20, unix.ENOSPC)
}
