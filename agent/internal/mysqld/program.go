package mysqld

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/agent/internal/child"
)

// ErrMissing means that this host lacks the right server program.
var ErrMissing = errors.New("no such mysqld is installed")

var (
	usualDirs = []string{"/usr/sbin", "/usr/libexec", "/usr/local/mysql/bin"}
	series    = regexp.MustCompile(`^\d+\.\d+`)
	printed   = regexp.MustCompile(`\sVer (\S+)`)
)

// Program is the path of a MySQL server.
type Program string

// Find returns a server of the same release series as a server's @@version. It looks in the PATH and in the usual directories,
// and before those below that server's basedir, if one is given. Errors wrap ErrMissing, or child.ErrCannotRun if a
// program that might fit does not run.
func Find(ctx context.Context, version, basedir string) (Program, error) {
	dirs := slices.Concat(filepath.SplitList(os.Getenv("PATH")), usualDirs)
	if basedir != "" {
		dirs = append([]string{filepath.Join(basedir, "bin"), filepath.Join(basedir, "sbin")}, dirs...)
	}
	want := series.FindString(version)
	var others []string
	var unusable error
	for _, dir := range dirs {
		path := filepath.Join(dir, "mysqld")
		info, err := os.Stat(path)
		if !filepath.IsAbs(path) || err != nil || !info.Mode().IsRegular() {
			continue
		}
		switch has, err := versionOf(ctx, path); {
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case err != nil:
			unusable = cmp.Or(unusable, err)
		case series.FindString(has) != want || strings.Contains(has, "MariaDB"):
			others = append(others, path+" is "+has)
		default:
			return Program(path), nil
		}
	}
	if unusable != nil {
		return "", fmt.Errorf("the data is of MySQL %s, and %w", want, unusable)
	}
	others = append(others, fmt.Sprintf("install the server of MySQL %s, or add its directory to the PATH", want))
	return "", fmt.Errorf("the data is of MySQL %s, and %w: %s", want, ErrMissing, strings.Join(slices.Compact(others), "; "))
}

// trusted reports whether a file exists, and belongs to root or to this user. The server's own user must not choose what root runs.
func trusted(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid()
}

// versionOf asks a program that exists. Errors wrap child.ErrCannotRun.
func versionOf(ctx context.Context, path string) (string, error) {
	if !trusted(path) {
		return "", fmt.Errorf("%s %w: another user can change it, so give it to root", path, child.ErrCannotRun)
	}
	var log child.Log
	err := child.Command{Name: "mysqld --version", Path: path, Args: []string{"--no-defaults", "--version"}, Log: &log}.Run(ctx)
	switch m := printed.FindStringSubmatch(log.Last()); {
	case errors.Is(err, child.ErrCannotRun):
		return "", err
	case err != nil:
		return "", fmt.Errorf("%s %w: %w", path, child.ErrCannotRun, err)
	case m == nil:
		return "of no known version: " + log.Summary(), nil
	default:
		return m[1], nil
	}
}

// HostOptions returns what this host's option files give to the server.
func (p Program) HostOptions(ctx context.Context) (map[string]string, error) {
	return child.HostOptions(ctx, "mysqld", string(p))
}
