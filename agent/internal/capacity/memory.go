package capacity

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory returns half of the bytes that are spare on the host and in every cgroup of this process. The other half covers a
// program's overhead and the page cache. It returns 0 if /proc does not tell, so callers fall back to a small default.
//
// What a running server has allocated but not used yet is not spare, because a buffer pool fills long after the start.
func Memory() int64 { return spare(os.DirFS("/")) / 2 }

// hierarchy names the files of one version of cgroups.
type hierarchy struct {
	controller, root string
	limits           []string
	usage            string
	total            string // the prefix of the lines in memory.stat that include the children
}

var hierarchies = []hierarchy{
	{"", "sys/fs/cgroup", []string{"memory.max", "memory.high"}, "memory.current", ""},
	{"memory", "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}, "memory.usage_in_bytes", "total_"},
}

func spare(host fs.FS) int64 {
	servers := unusedByServers(host)
	least := field(read(host, "proc/meminfo"), "MemAvailable:") << 10
	for _, bytes := range servers {
		least -= bytes
	}
	for _, h := range hierarchies {
		for dir := h.dirOf(host, "proc/self"); strings.HasPrefix(dir, h.root); dir = path.Dir(dir) {
			for _, name := range h.limits {
				if limit, err := strconv.ParseInt(read(host, dir+"/"+name), 10, 64); err == nil { // "max" is no limit
					least = min(least, limit-h.taken(host, dir, servers))
				}
			}
		}
	}
	return max(least, 0)
}

// dirOf returns the directory of a process's cgroup, or "".
func (h hierarchy) dirOf(host fs.FS, process string) string {
	for line := range strings.SplitSeq(read(host, process+"/cgroup"), "\n") {
		if parts := strings.SplitN(line, ":", 3); len(parts) == 3 && slices.Contains(strings.Split(parts[1], ","), h.controller) {
			return path.Join(h.root, parts[2])
		}
	}
	return ""
}

// taken returns the bytes that a cgroup uses without its page cache, and that its servers will use.
func (h hierarchy) taken(host fs.FS, dir string, servers map[string]int64) int64 {
	stat := read(host, dir+"/memory.stat")
	bytes := max(0, field(read(host, dir+"/"+h.usage), "")-field(stat, h.total+"inactive_file ")-field(stat, h.total+"active_file "))
	for process, unused := range servers {
		if strings.HasPrefix(h.dirOf(host, process)+"/", dir+"/") {
			bytes += unused
		}
	}
	return bytes
}

// unusedByServers returns the bytes that each server has allocated and not touched, by its directory in /proc.
// The programs of other restores count too.
func unusedByServers(host fs.FS) map[string]int64 {
	unused := map[string]int64{}
	names, _ := fs.Glob(host, "proc/[0-9]*") // the pattern is valid
	for _, process := range names {
		if slices.Contains([]string{"mariadbd", "mysqld", "mariadb-backup"}, read(host, process+"/comm")) {
			status := read(host, process+"/status")
			unused[process] = max(0, field(status, "VmData:")-field(status, "RssAnon:")-field(status, "HugetlbPages:")) << 10
		}
	}
	return unused
}

// read returns "" for a missing file: processes end, and a host has only some of the files.
func read(host fs.FS, name string) string {
	text, _ := fs.ReadFile(host, name)
	return strings.TrimSpace(string(text))
}

// field returns the number that follows name at the start of a line, or 0.
func field(text, name string) int64 {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			n, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return n
		}
	}
	return 0
}
