package core

import (
	"fmt"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/transport/durable"
)

// SIGUSR1 is a signal that not every system has.
const SIGUSR1 = unix.SIGUSR1

func pidfdOpen(pid int) (int, error) { return unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK) }

func pidfdSignal(fd uintptr, sig syscall.Signal) error {
	return unix.PidfdSendSignal(int(fd), sig, nil, 0)
}

func pidfdEnded(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}

func signalThread(pid, thread int, sig syscall.Signal) error { return unix.Tgkill(pid, thread, sig) }

// diskStatistics names the counters of the disk that holds path, or returns "". It looks below root first.
func diskStatistics(root, path string) string {
	var stat unix.Stat_t
	if unix.Stat(root+path, &stat) != nil && unix.Stat(path, &stat) != nil {
		return ""
	}
	return fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(stat.Dev), unix.Minor(stat.Dev))
}

// peerPID is the process that listens at the other end of a unix connection.
func peerPID(conn net.Conn) (int, error) {
	c, ok := conn.(*net.UnixConn)
	if !ok {
		return 0, fmt.Errorf("%T is no unix connection", conn)
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *unix.Ucred
	var asked error
	if err := raw.Control(func(fd uintptr) { cred, asked = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); err != nil {
		return 0, err
	}
	if asked != nil {
		return 0, asked
	}
	return int(cred.Pid), nil
}

func diskFree(dir string) (uint64, error) {
	disk, err := durable.VolumeOf(dir)
	return uint64(disk.Free), err
}
