package dbserver

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Process is the server's process on this host.
type Process struct {
	PID       int    `json:"pid"`
	GID       int    `json:"gid"`
	OptionDir string `json:"optionDir"` // the last directory of option files that it reads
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
	files := []string{"/etc/my.cnf", "/etc/mysql/my.cnf"}
	for arg := range strings.SplitSeq(string(command), "\x00") {
		if file, ok := strings.CutPrefix(arg, "--defaults-file="); ok {
			files = []string{file}
		}
	}
	p.OptionDir, err = lastIncluded(files)
	return p, err
}

// lastIncluded returns the last !includedir of the option files, because later settings win.
func lastIncluded(files []string) (dir string, _ error) {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for line := range strings.Lines(string(text)) {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "!includedir"); ok {
				dir = filepath.Clean(strings.TrimSpace(rest))
			}
		}
	}
	if dir == "" {
		return "", fmt.Errorf("%s names no directory for zero's option files: create one, and add `!includedir DIRECTORY` as the last line", strings.Join(files, " or "))
	}
	return dir, nil
}
