package ctl

import (
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

const homeVariable = "USERPROFILE"

// isTerminal also makes a console interpret colours and progress lines. A console that cannot do so counts as a file.
func isTerminal(f *os.File) bool {
	console := windows.Handle(f.Fd())
	var mode uint32
	if windows.GetConsoleMode(console, &mode) != nil {
		return false
	}
	return f == os.Stdin || windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}

// secretMode is the mode for the file that replaces a secret file. Windows reports 0666 for every writable file.
func secretMode(fs.FileInfo) fs.FileMode { return 0o600 }

// restoreOwner leaves the file with the user who has written it.
func restoreOwner(string, fs.FileInfo) error { return nil }
