package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/cli/daemon/settings"
)

const (
	defaultGrowth = 50       // percent
	minMemory     = 64 << 20 // with less, the collector runs constantly
	ballastSize   = 128 << 20
	ballastShare  = 8 // the ballast counts against the memory limit and takes at most an eighth
)

// ballast enlarges a small heap, so that the collector runs less often. Without
// it, two of three slow writes coincide with a collection. Its pages are never
// touched and use no physical memory.
var ballast []byte

// memory configures the garbage collector. A zero field falls back to GOGC or
// GOMEMLIMIT, and then to the default.
type memory struct {
	growth int           // percent that the heap may grow before it is collected
	limit  settings.Size // soft limit of Go's memory
}

func (m memory) validate() error {
	switch {
	case m.growth != 0 && (m.growth < 10 || m.growth > 1000):
		return fmt.Errorf("--gc-percent %d: want 10 to 1000, or 0 for the default", m.growth)
	case m.limit != 0 && m.limit < minMemory:
		return fmt.Errorf("--memory-limit %s: want at least 64MiB, or 0 for the default", &m.limit)
	}
	return nil
}

// apply sets the collector of this process.
func (m memory) apply(log hclog.Logger) {
	if m.growth == 0 && os.Getenv("GOGC") == "" {
		m.growth = defaultGrowth
	}
	if m.growth != 0 {
		debug.SetGCPercent(m.growth)
	}
	if m.limit == 0 && os.Getenv("GOMEMLIMIT") == "" {
		m.limit = settings.Size(available(os.DirFS("/")) / 5 * 4) // the rest is for the log's pages and other processes
	}
	if m.limit >= minMemory {
		debug.SetMemoryLimit(int64(m.limit))
	}
	ballast = make([]byte, min(ballastSize, debug.SetMemoryLimit(-1)/ballastShare))
	log.Debug("garbage collector set", "percent", m.growth, "limit", &m.limit, "ballast", len(ballast))
}

// available returns the smaller of the host's memory and the cgroup limits, in
// bytes. It returns 0 if neither is known.
func available(root fs.FS) int64 {
	var least int64
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		least = int64(info.Totalram) * int64(info.Unit)
	}
	for _, limit := range cgroupLimits(root) {
		if least == 0 || limit < least {
			least = limit
		}
	}
	return least
}

// cgroupLimits returns the memory limits of this process's cgroup and its
// visible ancestors, in bytes. It reads cgroup v1 and v2.
func cgroupLimits(root fs.FS) []int64 {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return nil
	}
	var limits []int64
	for line := range strings.Lines(string(groups)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(parts) != 3 {
			continue
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if parts[1] == "memory" {
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if parts[1] != "" {
			continue
		}
		for group := path.Clean("/" + parts[2]); ; group = path.Dir(group) {
			text, err := fs.ReadFile(root, path.Join(mount, group, file))
			if limit, bad := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && bad == nil { // "max" means no limit
				limits = append(limits, limit)
			}
			if group == "/" {
				break
			}
		}
	}
	return limits
}
