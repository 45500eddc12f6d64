package apparmor

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
)

const reloadTimeout = time.Minute

//go:embed rules
var rules string

var ownLines = regexp.MustCompile(`(?ms)^# BEGIN zero:.*?^# END zero$\n?`)

// profile is the profile of a server's package.
type profile struct {
	file string
	name string // in the kernel
}

var profiles = []profile{{"usr.sbin.mysqld", "/usr/sbin/mysqld"}, {"mariadbd", "mariadbd"}}

// Host is the root directory of a host.
type Host string

// Local is this host.
const Local Host = "/"

func (h Host) path(elements ...string) string {
	return filepath.Join(string(h), "etc/apparmor.d", filepath.Join(elements...))
}

func (h Host) installed() (found []profile) {
	for _, p := range profiles {
		if _, err := os.Stat(h.path(p.file)); !errors.Is(err, fs.ErrNotExist) {
			found = append(found, p)
		}
	}
	return found
}

// Files lists the files that Allow writes. It is empty on a host without a profile of a database server.
func (h Host) Files() (files []string) {
	for _, p := range h.installed() {
		files = append(files, h.path("local", p.file))
	}
	return files
}

// Allow adds zero's rules to the installed profiles. A running server gets them without a restart.
func (h Host) Allow(ctx context.Context) error { return h.set(ctx, rules) }

// Revoke undoes Allow.
func (h Host) Revoke(ctx context.Context) error { return h.set(ctx, "") }

func (h Host) set(ctx context.Context, lines string) error {
	for _, p := range h.installed() {
		if err := replaceOwnLines(h.path("local", p.file), lines); err != nil {
			return fmt.Errorf("change the server's AppArmor profile: %w", err)
		}
		if err := h.reload(ctx, p); err != nil {
			return fmt.Errorf("reload the AppArmor profile %s: %w: correct that, and run `zeroagent apparmor` as root", h.path(p.file), err)
		}
	}
	return nil
}

// replaceOwnLines keeps the administrator's lines.
func replaceOwnLines(path, lines string) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := lines + ownLines.ReplaceAllString(string(old), "")
	if text == string(old) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.Write(path, []byte(text), 0o644)
}

// reload replaces only a profile that the kernel enforces, so that it confines no server that an administrator has freed.
func (h Host) reload(ctx context.Context, p profile) error {
	loaded, err := os.ReadFile(filepath.Join(string(h), "sys/kernel/security/apparmor/profiles"))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // AppArmor is off, or belongs to a container's host
		return nil
	case err != nil:
		return err
	case !strings.Contains("\n"+string(loaded), "\n"+p.name+" (enforce)\n"):
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	parser := filepath.Join(string(h), "sbin/apparmor_parser")
	out, err := exec.CommandContext(ctx, parser, "--replace", "--skip-read-cache", "--write-cache", h.path(p.file)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}
