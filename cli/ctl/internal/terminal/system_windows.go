package terminal

import (
	"os"

	"golang.org/x/sys/windows"
)

// HomeVariable is the environment variable that names the user's home directory.
const HomeVariable = "USERPROFILE"

// isTerminal also makes a console interpret colours and progress lines. A console that cannot do so counts as a file.
func isTerminal(f *os.File) bool {
	console := windows.Handle(f.Fd())
	var mode uint32
	if windows.GetConsoleMode(console, &mode) != nil {
		return false
	}
	return f == os.Stdin || windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
