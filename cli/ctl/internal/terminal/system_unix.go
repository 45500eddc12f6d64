//go:build unix

package terminal

import (
	"os"

	"golang.org/x/sys/unix"
)

// HomeVariable is the environment variable that names the user's home directory.
const HomeVariable = "HOME"

func isTerminal(f *os.File) bool {
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
