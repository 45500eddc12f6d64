package mariabackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/zerokeeper/zero/agent/internal/child"
)

// ErrMissing means that a program is not installed.
var ErrMissing = errors.New("not installed: install the packages mariadb-backup and mariadb-server in one version")

// Installed returns an error unless all programs are installed and executable. For an absent one it wraps ErrMissing.
func Installed() error {
	for _, name := range []string{"mariadb-backup", "mbstream", "mariadbd"} {
		if _, err := find(name); err != nil {
			return err
		}
	}
	return nil
}

func find(name string) (string, error) {
	var refused error
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), "/usr/sbin", "/usr/libexec") {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); !filepath.IsAbs(path) || err != nil || info.IsDir() {
			continue
		}
		_, err := exec.LookPath(path)
		if err == nil {
			return path, nil
		}
		refused = cmp.Or(refused, child.NotStarted(path, err))
	}
	return "", cmp.Or(refused, fmt.Errorf("%s: %w", name, ErrMissing))
}

// program is one run of a program.
type program struct {
	name   string
	args   []string
	env    []string
	files  []*os.File // from descriptor 3 up
	stdin  io.Reader
	stdout io.Writer // nil: part of the log
	log    child.Log
}

// run waits for the program. An error of stdin or stdout kills the program, and is the error returned.
func (p *program) run(ctx context.Context) error {
	path, err := find(p.name)
	if err != nil {
		return err
	}
	return child.Command{Name: p.name, Path: path, Args: p.args, Env: p.env, Files: p.files, Stdin: p.stdin, Stdout: p.stdout, Log: &p.log}.Run(ctx)
}

// complete runs mariadb-backup, whose exit code alone does not prove success.
func (p *program) complete(ctx context.Context) error {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil { // the program opens every table
		p.args = append(p.args, fmt.Sprint("--open-files-limit=", min(limit.Max, 1<<20)))
	}
	err := p.run(ctx)
	if err == nil && !p.log.Completed() {
		return fmt.Errorf("%s did not complete: %s", p.name, p.log.Summary())
	}
	return err
}
