package crashes

import (
	"os"
	"strings"
)

// Endings returns the recorded ends of the server, by a number that each keeps. An end is true if the server has failed by itself
// or for lack of memory, and false if it was ended from outside, as after a service manager's timeout. A failure of the
// unit without an exit status is no end of the server.
func (d Dir) Endings() (map[int64]bool, error) {
	list, err := d.records(unreported, reported)
	endings := map[int64]bool{}
	for _, r := range list {
		if !strings.HasPrefix(r.Exit, "no exit status") {
			endings[r.Time.UnixNano()] = byItself(r.Exit)
		}
	}
	return endings, err
}

// byItself reads an exit as record-exit and supervise word it: the status, and after a comma any cause.
func byItself(exit string) bool {
	status, cause, _ := strings.Cut(exit, ", ")
	switch {
	case cause == "out of memory":
		return true
	case cause == "after systemd's timeout", status == "SIGKILL", status == "SIGTERM":
		return false
	}
	return strings.HasPrefix(status, "exit code ") || strings.HasPrefix(status, "SIG")
}

// Unrecorded reports whether the server is known to have another parent than systemd or zeroagent supervise.
func (d Dir) Unrecorded() bool {
	from, unknown := d.source()
	_, err := os.Stat(d.Output())
	return unknown == nil && from.Unit == "" && os.IsNotExist(err)
}
