package core

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// With socket activation, systemd creates the listening socket and passes it to the server. The kernel goes on naming
// systemd as the peer of every connection, even after the socket's unit was stopped.

// Passed sockets get consecutive descriptors after the standard three.
const (
	firstPassed = 3
	mostPassed  = 64
)

// serverBehind returns the server to which listener has passed the socket. Without such a server it returns listener.
// It sends no query and needs no data directory, so the guard finds a hung server too.
func serverBehind(listener int, socket string) int {
	if listener == 0 || isServer(listener, "") == nil {
		return listener
	}
	if pid := findServer("", func(pid int) bool { return isChild(pid, listener) && wasPassed(pid, socket) }); pid != 0 {
		return pid
	}
	return listener
}

func isChild(pid, parent int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err == nil && strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent))
}

// wasPassed reports whether one of the process's first descriptors is bound to the file socket. It compares files,
// because /var/run and /run name the same directory.
func wasPassed(pid int, socket string) bool {
	proc := "/proc/" + strconv.Itoa(pid)
	want, err := os.Stat(socket)
	if err != nil {
		return false
	}
	table, err := os.ReadFile(proc + "/net/unix")
	if err != nil {
		return false
	}
	var open []string
	for fd := firstPassed; fd < firstPassed+mostPassed; fd++ {
		if link, err := os.Readlink(proc + "/fd/" + strconv.Itoa(fd)); err == nil {
			open = append(open, link)
		}
	}
	for line := range strings.Lines(string(table)) {
		const inode = 6 // the last column before the path
		head, path, named := strings.Cut(strings.TrimSuffix(line, "\n"), " /")
		if columns := strings.Fields(head); !named || len(columns) <= inode || !slices.Contains(open, "socket:["+columns[inode]+"]") {
			continue
		}
		if is, err := os.Stat(filepath.Join(proc, "root", path)); err == nil && os.SameFile(want, is) {
			return true
		}
	}
	return false
}
