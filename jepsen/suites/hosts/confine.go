package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
)

// protected lists the directories that each value of ProtectSystem makes read-only. Under systemd, "strict" covers every directory.
var protected = map[string][]string{"true": {"/usr"}, "full": {"/usr", "/etc"}, "strict": {"/usr", "/etc", "/var", "/var/lib/zero", "/run"}}

// confine creates the unit's directories. It returns a command prefix that applies the unit's user, groups, capabilities and mounts.
// Each program of the prefix replaces itself with the next, so the service keeps the process ID.
func (u *unit) confine() ([]string, error) {
	account, err := user.Lookup(u.user)
	if err != nil {
		return nil, err
	}
	groups, err := u.groups(account)
	if err != nil {
		return nil, err
	}
	uid, errUser := strconv.Atoi(account.Uid)
	gid, errGroup := strconv.Atoi(groups[0])
	if err := errors.Join(errUser, errGroup); err != nil {
		return nil, err
	}
	// The unit's directories are opened first, because TemporaryFileSystem may cover them.
	var opens, binds string
	for i, dir := range u.dirs {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chown(dir, uid, gid)); err != nil {
			return nil, err
		}
		opens += fmt.Sprintf("exec %d<%s; ", i+3, dir)
		binds += fmt.Sprintf("mkdir -p %[2]s; mount -n --no-canonicalize --bind /proc/self/fd/%[1]d %[2]s; exec %[1]d<&-; ", i+3, dir)
	}
	mounts, readOnly := opens+binds, protected[u.protect]
	if u.emptied != "" {
		mounts = opens + "mount -n -t tmpfs -o mode=755 tmpfs " + u.emptied + "; " + binds
		readOnly = append([]string{u.emptied}, readOnly...)
	}
	for _, dir := range readOnly {
		mounts += "mount -n --options-mode=ignore -o remount,bind,ro " + dir + "; "
	}
	prefix := []string{
		"unshare", "--mount", "sh", "-ec", mounts + `exec "$@"`, "sh",
		"setpriv", "--reuid", account.Uid, "--regid", groups[0], "--groups", strings.Join(groups, ","),
	}
	if u.capabilities != nil {
		set := "-all"
		for _, name := range u.capabilities {
			set += ",+" + strings.ToLower(strings.TrimPrefix(name, "CAP_"))
		}
		prefix = append(prefix, "--bounding-set", set)
	}
	if u.noNewPrivileges {
		prefix = append(prefix, "--no-new-privs")
	}
	return prefix, nil
}

// groups returns the ids of the service's groups, the primary one first. As under systemd, Group replaces the user's own primary group.
func (u *unit) groups(account *user.User) ([]string, error) {
	as := *account
	if u.group != "" {
		group, err := user.LookupGroup(u.group)
		if err != nil {
			return nil, err
		}
		as.Gid = group.Gid
	}
	ids, err := as.GroupIds()
	if err != nil {
		return nil, err
	}
	for _, name := range u.moreGroups {
		group, err := user.LookupGroup(name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, group.Gid)
	}
	return append([]string{as.Gid}, ids...), nil
}
