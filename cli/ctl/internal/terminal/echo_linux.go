package terminal

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// HideInput turns a terminal's echo off until show is called.
func HideInput(in io.Reader) (show func() error, err error) {
	f, ok := in.(*os.File)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	fd := int(f.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	hidden := *before
	hidden.Lflag &^= unix.ECHO
	return func() error { return unix.IoctlSetTermios(fd, unix.TCSETS, before) }, unix.IoctlSetTermios(fd, unix.TCSETS, &hidden)
}
