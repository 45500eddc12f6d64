package dbserver

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Process is the server's process on this host.
type Process struct {
	PID       int    `json:"pid"`
	GID       int    `json:"gid"`
	OptionDir string `json:"optionDir"`          // the last directory of option files that it reads
	Includer  string `json:"includer,omitempty"` // the option file that gets the !includedir, if none had one
}

// FindProcess follows the server's pid_file.
func FindProcess(f Facts) (p Process, err error) {
	path := f.Variables["pid_file"]
	if !filepath.IsAbs(path) {
		path = filepath.Join(f.Variables["datadir"], path)
	}
	pid, err := os.ReadFile(path)
	if err == nil {
		p.PID, err = strconv.Atoi(strings.TrimSpace(string(pid)))
	}
	if err != nil {
		return p, fmt.Errorf("read the server's pid_file: %w", err)
	}
	status, statusErr := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
	command, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID))
	if err = errors.Join(statusErr, err); err != nil {
		return p, fmt.Errorf("find the process of %s: %w", path, err)
	}
	_, ids, _ := strings.Cut(string(status), "\nGid:")
	if _, err := fmt.Sscan(ids, &p.GID); err != nil {
		return p, fmt.Errorf("read the group of process %d: %w", p.PID, err)
	}
	err = p.findOptionDir(strings.Split(string(command), "\x00"))
	return p, err
}
