package adminfence

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// infoFiles are what mariadb-upgrade locks, before 11.0 and since. Both are held, because the next start may be of another version.
// An empty one means to mariadb-upgrade what a missing one does.
var infoFiles = []string{"mysql_upgrade_info", "mariadb_upgrade_info"}

// upgradePrograms are the names of mariadb-upgrade.
var upgradePrograms = []string{"mariadb-upgrade", "mysql_upgrade"}

// handOver is the time that an upgrade which /proc does not show gets to take the lock.
const handOver = time.Second

const watched = syscall.IN_OPEN | syscall.IN_CLOSE | syscall.IN_ATTRIB | syscall.IN_MOVE_SELF | syscall.IN_DONT_FOLLOW

// upgrade is what a waiting or running mariadb-upgrade needs.
type upgrade int

const (
	noUpgrade  upgrade = iota
	onlyChecks         // the package's call at each start of the server, which writes only if the data is of another series
	mayWrite
)

// upgradeLock makes mariadb-upgrade wait until yield.
type upgradeLock struct {
	dir     string
	files   []*os.File // nil: closed, as is inotify
	inotify int
	held    bool
	seen    upgrade
	yielded time.Time
}

// look takes the lock if no upgrade is about, and otherwise says what that upgrade needs.
func (l *upgradeLock) look(dir string) (upgrade, error) {
	if l.dir != dir || l.files == nil {
		if err := l.open(dir); err != nil {
			return noUpgrade, err
		}
	}
	news := l.readEvents()
	if l.seen != noUpgrade && (l.held || time.Since(l.yielded) < handOver) && !news.opened {
		return l.seen, nil
	}
	if l.seen == noUpgrade && news == (events{}) {
		return noUpgrade, nil
	}
	now := l.visible()
	if now == noUpgrade && (l.held && (news.staysOpen || l.seen != noUpgrade) || !l.lock()) { // it may run in another container
		now = mayWrite
	}
	switch {
	case now != noUpgrade:
	case l.seen != noUpgrade: // the upgrade may have replaced a file
		err := l.open(dir)
		return l.seen, err
	case news.replaced: // the next scene shows whether a dead server's directory is being emptied
		l.close()
	}
	l.seen = max(l.seen, now)
	return l.seen, nil
}

// yield lets the upgrade that look has reported begin.
func (l *upgradeLock) yield() {
	if l.held || l.yielded.IsZero() {
		l.setLocks(syscall.F_UNLCK)
		l.held, l.yielded = false, time.Now()
	}
}

func (l *upgradeLock) lock() bool {
	if l.held = l.setLocks(syscall.F_RDLCK); !l.held {
		l.setLocks(syscall.F_UNLCK)
	}
	return l.held
}

// Locks of an open file description outlast other descriptors that this process closes, as a clone does.
const (
	getOFDLock = 36
	setOFDLock = 37
)

// setLocks returns false if another process has a lock. On a file system without locks nobody has.
func (l *upgradeLock) setLocks(kind int16) bool {
	free := true
	for _, file := range l.files {
		err := syscall.FcntlFlock(file.Fd(), setOFDLock, &syscall.Flock_t{Type: kind})
		free = free && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EACCES)
	}
	return free
}

func (l *upgradeLock) open(dir string) (err error) {
	l.close()
	if l.inotify, err = syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC); err != nil {
		return os.NewSyscallError("inotify_init1", err)
	}
	l.dir, l.files = dir, []*os.File{}
	for _, name := range infoFiles {
		file, err := openInfo(dir, name)
		if err == nil {
			l.files = append(l.files, file)
			_, err = syscall.InotifyAddWatch(l.inotify, file.Name(), watched)
		}
		if err != nil {
			l.close()
			return err
		}
	}
	// In this order, no upgrade goes unnoticed: it has the lock, has the file open, or causes an event.
	locked := l.lock()
	if l.seen = l.visible(); !locked && l.seen == noUpgrade {
		l.seen = mayWrite
	}
	return nil
}

// openInfo gives a new file to the directory's owner, who may be the one to run mariadb-upgrade. That user must not be able to
// redirect the agent with a link, or to block it with a pipe.
func openInfo(dir, name string) (*os.File, error) {
	const flags = os.O_RDONLY | syscall.O_NOFOLLOW | syscall.O_NONBLOCK
	path := filepath.Join(dir, name)
	file, err := os.OpenFile(path, flags, 0)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	var owner syscall.Stat_t
	if err := syscall.Stat(dir, &owner); err != nil {
		return nil, &fs.PathError{Op: "stat", Path: dir, Err: err}
	}
	if file, err = os.OpenFile(path, flags|os.O_CREATE|os.O_EXCL, 0o644); err != nil || os.Geteuid() != 0 {
		return file, err
	}
	if err := file.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func (l *upgradeLock) close() {
	if l.files == nil {
		return
	}
	for _, file := range l.files {
		_ = file.Close() // nothing was written
	}
	_ = syscall.Close(l.inotify)
	*l = upgradeLock{}
}

// events is what others have done with the files. A backup opens them too, but does not stay.
type events struct{ opened, staysOpen, replaced bool }

// readEvents empties inotify's queue. Events about a file have no name, so all have one size.
func (l *upgradeLock) readEvents() (news events) {
	var buffer [256 * syscall.SizeofInotifyEvent]byte
	n, _ := syscall.Read(l.inotify, buffer[:]) // an empty queue is an error, and the next look reads what is left
	open := 0
	for event := range slices.Chunk(buffer[:max(n, 0)], syscall.SizeofInotifyEvent) {
		switch mask := binary.NativeEndian.Uint32(event[4:]); {
		case mask&syscall.IN_OPEN != 0:
			news.opened, open = true, open+1
		case mask&syscall.IN_CLOSE != 0:
			open = max(open-1, 0)
		default:
			news.replaced = true
		}
	}
	news.staysOpen = open > 0
	return news
}

// visible returns the most that the processes of mariadb-upgrade need which have one of the files open.
func (l *upgradeLock) visible() (most upgrade) {
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		name, _ := os.ReadFile(process + "/comm") // a process may end at any time
		if !slices.Contains(upgradePrograms, strings.TrimSpace(string(name))) || !l.openIn(process) {
			continue
		}
		line, _ := os.ReadFile(process + "/cmdline")
		args := strings.Split(string(line), "\x00")
		forced := slices.ContainsFunc(args, func(arg string) bool { return arg == "-f" || strings.HasPrefix(arg, "--force") })
		if forced || !slices.Contains(args, "--version-check") {
			return mayWrite
		}
		most = onlyChecks
	}
	return most
}

func (l *upgradeLock) openIn(process string) bool {
	descriptors, _ := filepath.Glob(process + "/fd/*") // the pattern is valid
	return slices.ContainsFunc(descriptors, func(descriptor string) bool {
		theirs, err := os.Stat(descriptor)
		return err == nil && slices.ContainsFunc(l.files, func(file *os.File) bool {
			own, err := file.Stat()
			return err == nil && os.SameFile(own, theirs)
		})
	})
}

// upgraded reports whether mariadb-upgrade has run for the series of v.
func (l *upgradeLock) upgraded(v mysql.Version) bool {
	file := l.files[0]
	if v.AtLeast(11, 0) {
		file = l.files[1]
	}
	series := fmt.Sprintf("%d.%d.", v.Major, v.Minor)
	text := make([]byte, len(series))
	_, err := file.ReadAt(text, 0)
	return err == nil && string(text) == series
}

// serverRuns sees a server long before it takes connections, by the lock that it takes first.
func serverRuns(dir string) bool {
	file, err := os.OpenFile(filepath.Join(dir, "aria_log_control"), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	lock := syscall.Flock_t{Type: syscall.F_RDLCK}
	return syscall.FcntlFlock(file.Fd(), getOFDLock, &lock) == nil && lock.Type != syscall.F_UNLCK
}
