package tuning

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory returns the bytes that a process may use: the host's memory, or the lowest limit of its cgroups.
func Memory(pid int) (int64, error) { return memoryOf(os.DirFS("/"), pid) }

func memoryOf(host fs.FS, pid int) (bytes int64, _ error) {
	info, err := fs.ReadFile(host, "proc/meminfo")
	if err == nil {
		_, err = fmt.Sscanf(string(info), "MemTotal: %d", &bytes)
	}
	if err != nil {
		return 0, fmt.Errorf("read the host's memory: %w", err)
	}
	bytes <<= 10
	groups, err := fs.ReadFile(host, fmt.Sprintf("proc/%d/cgroup", pid))
	if err != nil {
		return 0, fmt.Errorf("read the limit of the server's memory: %w", err)
	}
	for line := range strings.SplitSeq(string(groups), "\n") {
		parts := strings.SplitN(line, ":", 3)
		if len(parts) < 3 {
			continue
		}
		root, files := "sys/fs/cgroup", []string{"memory.max", "memory.high"}
		if slices.Contains(strings.Split(parts[1], ","), "memory") {
			root, files = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		} else if parts[1] != "" {
			continue
		}
		for dir := path.Join(root, parts[2]); strings.HasPrefix(dir, root); dir = path.Dir(dir) {
			for _, name := range files {
				text, _ := fs.ReadFile(host, dir+"/"+name) // a missing file is no limit, and neither is "max"
				if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
					bytes = min(bytes, limit)
				}
			}
		}
	}
	return bytes, nil
}
