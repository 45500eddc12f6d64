package mysqld

import (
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
// and before those below that server's basedir, if one is given. Errors wrap ErrMissing.
func Find(ctx context.Context, version, basedir string) (Program, error) {
	dirs := slices.Concat(filepath.SplitList(os.Getenv("PATH")), usualDirs)
	if basedir != "" {
		dirs = append([]string{filepath.Join(basedir, "bin"), filepath.Join(basedir, "sbin")}, dirs...)
	}
	want := series.FindString(version)
	var others []string
	for _, dir := range dirs {
		path := filepath.Join(dir, "mysqld")
		if !filepath.IsAbs(path) || !trusted(path) {
			continue
		}
		var log child.Log
		if err := (child.Command{Name: path, Path: path, Args: []string{"--no-defaults", "--version"}, Log: &log}).Run(ctx); ctx.Err() != nil {
			return "", err
		} else if m := printed.FindStringSubmatch(log.Last()); err != nil || m == nil {
			others = append(others, path+" tells no version: "+log.Summary())
		} else if series.FindString(m[1]) != want || strings.Contains(m[1], "MariaDB") {
			others = append(others, path+" is "+m[1])
		} else {
			return Program(path), nil
		}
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

// HostOptions returns what this host's option files give to the server.
func (p Program) HostOptions(ctx context.Context) (map[string]string, error) {
	return child.HostOptions(ctx, "mysqld", string(p))
}
