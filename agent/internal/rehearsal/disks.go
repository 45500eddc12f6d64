package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/finding"
)

// A volume of the server is nearly full below both marks. Even a large one then fills within seconds of writing.
const (
	lowBytes  = 256 << 20
	lowShare  = 20 // a twentieth of the volume
	lowInodes = 16
)

// tryDisks is tryFiles, and also checks the last known directories of a server that does not answer, because a full
// volume can be the cause of that.
func (r *Rehearsal) tryDisks(ctx context.Context) ([]api.Finding, error) {
	findings, err := r.tryFiles(ctx)
	now := r.cfg.Scene()
	if err != nil || now.State.Reachable || now.Retired {
		return findings, err
	}
	r.mu.Lock()
	dirs := r.dirs
	r.mu.Unlock()
	unwritable, _ := serverDirectories(now.PID, dirs) // a clone may have moved them, and the silent server has its own finding
	return append(findings, unwritable...), nil
}

// tryFiles writes where an order of a switch must write before it acts (R16), and reads the secrets.
func (r *Rehearsal) tryFiles(context.Context) (findings []api.Finding, _ error) {
	if err := cmp.Or(durable.Probe(r.cfg.Dir), replaceable(statefile.Role.In(r.cfg.Dir).Path())); err != nil {
		findings = append(findings, finding.AgentDisk.New("its agent cannot store an order, so a switch of the group would be refused: %v", err))
	}
	if path := r.cfg.ServerConf; path != "" {
		if err := cmp.Or(durable.Probe(filepath.Dir(path)), replaceable(path)); err != nil {
			findings = append(findings, finding.ServerConfUnwritable.New("its agent cannot write the file of --server-conf, and would refuse a new role: %v", err))
		}
	}
	var unread []string
	for _, flag := range slices.Sorted(maps.Keys(r.Host.Secrets)) {
		if _, err := r.Host.Secrets[flag](); err != nil {
			unread = append(unread, flag+": "+err.Error())
		}
	}
	if len(unread) > 0 {
		findings = append(findings, finding.AgentSecret.New("its agent cannot read a secret, and would not start again: %s", strings.Join(unread, "; ")))
	}
	return findings, nil
}

// replaceable fails if the agent could not rename a new file over path. A missing file is replaceable.
func replaceable(path string) error {
	var stat unix.Statx_t
	switch err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE, &stat); {
	case errors.Is(err, unix.ENOENT):
	case err != nil:
		return fmt.Errorf("look at %s: %w", path, err)
	case stat.Attributes&(unix.STATX_ATTR_IMMUTABLE|unix.STATX_ATTR_APPEND) != 0:
		return fmt.Errorf("%s is immutable or append-only", path)
	case stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0:
		return fmt.Errorf("%s is a mount point, which cannot be replaced", path)
	case stat.Mode&unix.S_IFMT == unix.S_IFDIR:
		return fmt.Errorf("%s is a directory", path)
	}
	return nil
}

// serverDirectories checks that the server could create and fill files. It writes nothing, because the agent may have other
// rights and other mounts than the server. It looks through the server's own root, if it can.
func serverDirectories(pid int, dirs []string) ([]api.Finding, error) {
	root, user := "", -1
	var process unix.Stat_t
	if proc := "/proc/" + strconv.Itoa(pid); pid != 0 && unix.Stat(proc, &process) == nil {
		if link := filepath.Join(proc, "root"); unix.Stat(link, new(unix.Stat_t)) == nil {
			root, user = link, int(process.Uid)
		}
	}
	var faults []string
	var unseen error
	for _, dir := range dirs {
		switch fault, err := directoryFault(root+dir, user); {
		case err != nil:
			unseen = fmt.Errorf("look at %s: %w", dir, err)
		case fault != "":
			faults = append(faults, dir+" "+fault)
		}
	}
	if len(faults) == 0 {
		return nil, unseen
	}
	return []api.Finding{finding.ServerDisk.New("the server cannot go on writing: %s", strings.Join(faults, "; "))}, nil
}

// directoryFault says why user could not write in dir, or "". A user of -1 is unknown.
func directoryFault(dir string, user int) (string, error) {
	volume, err := durable.VolumeOf(dir)
	var stat unix.Statx_t
	if err := cmp.Or(err, unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_MODE|unix.STATX_UID, &stat)); err != nil {
		return "", err
	}
	mark := min(lowBytes, volume.Total/lowShare)
	write := uint16(unix.S_IWGRP | unix.S_IWOTH) // an ACL that permits writing shows in the group's bit
	if int(stat.Uid) == user {
		write = unix.S_IWUSR
	}
	switch {
	case volume.ReadOnly:
		return "is on a read-only volume", nil
	case stat.Attributes&unix.STATX_ATTR_IMMUTABLE != 0:
		return "is immutable", nil
	case user > 0 && stat.Mode&write == 0:
		return "is not writable for the server's user", nil
	case volume.Free < mark:
		return fmt.Sprintf("has less than %d MiB free", (mark+1<<20-1)>>20), nil
	case volume.FreeFiles < lowInodes:
		return "has no room for more files", nil
	}
	return "", nil
}
