//go:build !linux

package core

import (
	"errors"
	"net"
	"syscall"
)

// errNeedsLinux refuses all work on the server's host. zeroctl only inspects servers over the network.
var errNeedsLinux = errors.New("only a program on Linux can manage the server's process and disks")

// SIGUSR1 is never sent here.
const SIGUSR1 = syscall.Signal(-1)

func pidfdOpen(int) (int, error)                  { return 0, errNeedsLinux }
func pidfdSignal(uintptr, syscall.Signal) error   { return errNeedsLinux }
func pidfdEnded(uintptr) bool                     { return false }
func signalThread(int, int, syscall.Signal) error { return errNeedsLinux }
func diskStatistics(_, _ string) string           { return "" }
func peerPID(net.Conn) (int, error)               { return 0, errNeedsLinux }
func diskFree(string) (uint64, error)             { return 0, errNeedsLinux }
