package capacity

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestSpare(t *testing.T) {
	const v2, v1 = "sys/fs/cgroup/", "sys/fs/cgroup/memory/"
	server := []string{"proc/7/comm", "mariadbd\n", "proc/7/status", "VmData:\t  30 kB\nRssAnon:\t 10 kB\n", "proc/7/cgroup", "0::/a/db\n"}
	for name, c := range map[string]struct {
		files []string
		want  int64
	}{
		"no limit":                    {[]string{v2 + "a/agent/memory.max", "max\n"}, 100 << 10},
		"unknown":                     {[]string{"proc/meminfo", ""}, 0},
		"a pool that is not full yet": {server, 80 << 10},
		"the agent's own limit":       {append(server, v2+"a/agent/memory.high", "50000\n"), 50000},
		"a limit for both":            {append(server, v2+"a/memory.max", "50000\n"), 50000 - 20<<10},
		"overcommitted":               {append(server, v2+"a/memory.max", "100\n"), 0},
		"page cache":                  {[]string{v2 + "memory.max", "900", v2 + "memory.current", "800", v2 + "memory.stat", "inactive_file 300\nactive_file 200\n"}, 600},
		"a container of version 1":    {[]string{"proc/self/cgroup", "4:memory:/docker/1\n", v1 + "memory.limit_in_bytes", "900", v1 + "memory.usage_in_bytes", "200"}, 700},
	} {
		host := fstest.MapFS{}
		for file := range slices.Chunk(append([]string{"proc/meminfo", "MemFree: 1 kB\nMemAvailable:  100 kB\n", "proc/self/cgroup", "0::/a/agent\n"}, c.files...), 2) {
			host[file[0]] = &fstest.MapFile{Data: []byte(file[1])}
		}
		if got := spare(host); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestPoolFor(t *testing.T) {
	for _, mib := range [][3]int64{{10, 9000, 256}, {512, 9000, 1280}, {2 << 20, 1100, 1024}, {2 << 20, 0, 128}} {
		if got := poolFor(mib[0]<<20, mib[1]<<20) >> 20; got != mib[2] {
			t.Errorf("%d MiB of data, %d of memory: %d, want %d", mib[0], mib[1], got, mib[2])
		}
	}
}
