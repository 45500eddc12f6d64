//go:build !linux

package testkit

import "syscall"

// dieWithParent asks for nothing, because only Linux has a parent-death signal.
func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
