package drill

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// unitDirs hold the links by which systemd starts a unit at boot. Reading them needs neither root nor D-Bus.
var unitDirs = []string{"etc/systemd/system", "usr/lib/systemd/system", "lib/systemd/system", "run/systemd/generator", "run/systemd/generator.late"}

var ownUnit = sync.OnceValues(func() (string, error) { return UnitOf(os.Getpid()) })

// OwnUnit returns the check that this daemon's systemd service starts at boot. There is none unless systemd is the daemon's parent.
func OwnUnit() []Check {
	unit, err := ownUnit()
	if unit == "" && err == nil || os.Getppid() != 1 {
		return nil
	}
	return []Check{{Name: "its systemd unit", Try: func(context.Context) ([]api.Finding, error) {
		if err != nil {
			return nil, err
		}
		return TryUnit(unit)
	}}}
}

// UnitOf names the systemd system service to which a process belongs, or returns "".
func UnitOf(pid int) (string, error) { return unitOf(os.DirFS("/"), pid) }

func unitOf(root fs.FS, pid int) (string, error) {
	if _, err := fs.Stat(root, "run/systemd/system"); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	groups, err := fs.ReadFile(root, fmt.Sprintf("proc/%d/cgroup", pid))
	for line := range strings.SplitSeq(string(groups), "\n") {
		if strings.HasSuffix(line, ".service") && !strings.Contains(line, ":/user.slice/") && !strings.Contains(line, ":/machine.slice/") {
			return path.Base(line), nil
		}
	}
	return "", err
}

// TryUnit reports a systemd unit that will not start at boot.
func TryUnit(unit string) ([]api.Finding, error) { return tryUnit(os.DirFS("/"), unit) }

func tryUnit(root fs.FS, unit string) ([]api.Finding, error) {
	if target, err := fs.ReadLink(root, path.Join(unitDirs[0], unit)); err == nil && target == "/dev/null" {
		return []api.Finding{finding.UnitDisabled.New("%s is masked, so it will not start after a reboot", unit).
			Advise("Run `systemctl unmask` and `systemctl enable` for the named unit on that host.")}, nil
	}
	var unreadable error
	note := func(err error) {
		if !errors.Is(err, fs.ErrNotExist) {
			unreadable = errors.Join(unreadable, err)
		}
	}
	for _, dir := range unitDirs {
		entries, err := fs.ReadDir(root, dir)
		note(err)
		for _, e := range entries {
			if kind := path.Ext(e.Name()); kind == ".wants" || kind == ".requires" || kind == ".upholds" {
				if _, err = fs.Lstat(root, path.Join(dir, e.Name(), unit)); err == nil {
					return nil, nil
				}
				note(err)
			}
		}
	}
	if unreadable != nil {
		return nil, unreadable
	}
	return []api.Finding{finding.UnitDisabled.New("%s is not enabled, so it will not start after a reboot", unit)}, nil
}
