package guard

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/lease"
)

// pageFD is the page's descriptor in each guard: the next agent finds the page there.
const pageFD = 3

// page is the memory shared by agent and guard. A new field goes last, and its zero is an older agent's.
// Any other change needs a new version in pageName.
type page struct {
	agent atomic.Int64 // PID of the agent
	guard atomic.Int64 // PID of the guard in charge
	beats atomic.Int64 // rises while the guard works
	fence atomic.Int64 // lease.Instant at which the fence must start; 0: disarmed
	kill  atomic.Int64 // lease.Instant at which an unfenced server is killed

	flavor atomic.Int64 // index in flavors
	parked atomic.Bool  // a switch has stopped the replica's applier

	postponed atomic.Int64 // lease.Instant before which the server is not killed (R43)

	dirBytes atomic.Uint32 // of dir, which is written once
	dir      [1024]byte    // the agent's data directory
}

// agentDir returns "" if the agent has not named its data directory.
func (p *page) agentDir() string { return string(p.dir[:min(int(p.dirBytes.Load()), len(p.dir))]) }

// flavors lists the flavors of a host group, after the unknown one.
var flavors = []mysql.Flavor{"", mysql.MariaDB, mysql.MySQL}

// Post is a page of memory that outlives the agent as long as a guard has it.
type Post struct {
	*page
	memory []byte
	file   *os.File
}

// pageName derives a unique name from the agent's data directory.
func pageName(dir string) (string, error) {
	var s unix.Stat_t
	if err := unix.Stat(dir, &s); err != nil {
		return "", fmt.Errorf("the data directory %s: %w", dir, err)
	}
	return fmt.Sprintf("zero-guard-1:%x:%d", s.Dev, s.Ino), nil
}

// Take makes the calling process the agent of a data directory's page. It reuses the page of a surviving guard, so
// protection has no gap. The caller has locked the directory.
func Take(dir string) (*Post, error) {
	name, err := pageName(dir)
	if err != nil {
		return nil, fmt.Errorf("guard: %w", err)
	}
	file := find(name)
	if file == nil {
		if file, err = create(name); err != nil {
			return nil, fmt.Errorf("guard: %w", err)
		}
	}
	p, err := open(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if p.agentDir() == "" && len(dir) <= len(p.dir) {
		p.dirBytes.Store(uint32(copy(p.dir[:], dir)))
	}
	p.agent.Store(int64(os.Getpid()))
	return p, nil
}

// Runs reports whether a guard of the agent with that data directory is known to run.
func Runs(dir string) bool {
	name, err := pageName(dir)
	if err != nil {
		return false
	}
	file := find(name)
	return file != nil && file.Close() == nil
}

func create(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, fmt.Errorf("create memory to share: %w", err)
	}
	file := os.NewFile(uintptr(fd), name)
	err = file.Truncate(int64(os.Getpagesize()))
	if err == nil { // reading a truncated page would kill the reader
		_, err = unix.FcntlInt(file.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_SHRINK|unix.F_SEAL_GROW|unix.F_SEAL_SEAL)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create memory to share: %w", err), file.Close())
	}
	return file, nil
}

// find returns the page of a running guard, or nil.
func find(name string) *os.File {
	guards, err := filepath.Glob("/proc/[0-9]*/fd/" + strconv.Itoa(pageFD))
	if err != nil {
		return nil
	}
	for _, path := range guards {
		if is, err := os.Readlink(path); err != nil || is != "/memfd:"+name+" (deleted)" {
			continue // another page, or one that this user may not see
		}
		var process unix.Stat_t
		if err := unix.Stat(filepath.Dir(filepath.Dir(path)), &process); err != nil || int(process.Uid) != os.Geteuid() {
			continue // any user can create a page of that name
		}
		if file, err := os.OpenFile(path, os.O_RDWR, 0); err == nil {
			return file
		}
	}
	return nil
}

// open maps a page. On success the Post owns file.
func open(file *os.File) (*Post, error) {
	if info, err := file.Stat(); err != nil || info.Size() < int64(unsafe.Sizeof(page{})) {
		return nil, errors.Join(fmt.Errorf("guard: %s is no page of an agent", file.Name()), err)
	}
	memory, err := unix.Mmap(int(file.Fd()), 0, int(unsafe.Sizeof(page{})), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("guard: share memory: %w", err)
	}
	return &Post{page: (*page)(unsafe.Pointer(&memory[0])), memory: memory, file: file}, nil
}

// Close unmaps the page. The Post must not be used afterwards.
func (p *Post) Close() error { return errors.Join(unix.Munmap(p.memory), p.file.Close()) }

// Arm sets the deadlines for starting the fence and for killing an unfenced server.
func (p *Post) Arm(fence, kill lease.Instant) {
	p.kill.Store(int64(kill)) // first, so that a reader of the new fence sees the new kill
	p.fence.Store(int64(fence))
}

// Postpone keeps the guard from killing the server before until. The guard still sends its own read_only=1.
func (p *Post) Postpone(until lease.Instant) { p.postponed.Store(int64(until)) }

// ExpectFlavor names the flavor of the server's host group. The guard leaves a server of another flavor alone.
func (p *Post) ExpectFlavor(f mysql.Flavor) { p.flavor.Store(int64(slices.Index(flavors, f))) }

// SetParked says whether a switch has parked the replica. The guard starts its applier if the agent dies meanwhile.
func (p *Post) SetParked(parked bool) { p.parked.Store(parked) }

// Disarm clears the deadlines.
func (p *Post) Disarm() { p.fence.Store(0) }

// Armed returns the current deadlines. fence is 0 after Disarm.
func (p *Post) Armed() (fence, kill lease.Instant) {
	fence = lease.Instant(p.fence.Load())
	return fence, lease.Instant(p.kill.Load())
}
