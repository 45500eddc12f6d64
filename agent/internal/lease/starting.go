package lease

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Unreachable reports whether a process has no socket on which a client could reach it. A server opens its ports only after
// crash recovery. What cannot be read counts as reachable.
func Unreachable(pid int) bool {
	proc := fmt.Sprintf("/proc/%d/", pid)
	files, err := os.ReadDir(proc + "fd")
	if err != nil || len(files) == 0 {
		return false
	}
	for _, f := range files {
		if fd, _ := strconv.Atoi(f.Name()); fd == 1 || fd == 2 { // under systemd, sockets of the journal
			continue
		}
		target, err := os.Readlink(proc + "fd/" + f.Name())
		if err != nil {
			return false
		}
		if inode, socket := strings.CutPrefix(target, "socket:["); socket && !isDatagram(proc, strings.TrimSuffix(inode, "]")) {
			return false
		}
	}
	return true
}

// isDatagram recognises a unix datagram socket, by which a server tells systemd or syslog of its progress.
func isDatagram(proc, inode string) bool {
	table, err := os.ReadFile(proc + "net/unix")
	if err != nil {
		return false
	}
	const typeColumn, inodeColumn, datagram = 4, 6, "0002"
	for line := range strings.Lines(string(table)) {
		if columns := strings.Fields(line); len(columns) > inodeColumn && columns[inodeColumn] == inode {
			return columns[typeColumn] == datagram
		}
	}
	return false
}

// excuseStarting saves a server in crash recovery from the kill by an agent that has just started. No earlier agent can have
// made that process writable, and it starts read-only (R21). The fence goes on until the server answers.
func (f *Fencer) excuseStarting(ctx context.Context) {
	l := f.Lease
	if bound, held := l.standing(); !bound || held || f.Starting == nil || !f.Starting(ctx) {
		return
	}
	l.mu.Lock()
	if !l.held {
		l.bound, l.excused = false, true
		if l.post != nil {
			l.post.Disarm()
		}
	}
	l.mu.Unlock()
	f.Log.Info("the database server has not opened its ports yet, as in crash recovery: waiting for it")
}
