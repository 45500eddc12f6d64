package selinux

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	attribute = "security.selinux"
	maxLabel  = 64 << 10 // the kernel's limit for an attribute
)

// setAttribute is unix.Lsetxattr. Tests replace it to refuse.
var setAttribute = unix.Lsetxattr

// CopyLabel gives dir the label of the server's directory, if that has one. Call it before anything is created in dir.
func CopyLabel(serverDir, dir string) error {
	want, err := labelOf(serverDir)
	if err != nil || want == "" {
		return err
	}
	has, err := labelOf(dir)
	if err != nil || has == want {
		return err
	}
	switch err := setAttribute(dir, attribute, []byte(want), 0); {
	case err == nil:
	case has == "": // SELinux is off, and the server's label is from an earlier boot
	case errors.Is(err, unix.ENOTSUP): // the mount gives all its files one label
	case typeOf(has) == typeOf(want): // a container may not relabel, and the policy asks for the type
	default:
		return fmt.Errorf("give %s the SELinux label of %s: %w: allow what the audit log shows as denied", dir, serverDir, err)
	}
	return nil
}

// labelOf returns "" for a file without a label.
func labelOf(path string) (string, error) {
	label := make([]byte, maxLabel)
	switch n, err := unix.Getxattr(path, attribute, label); {
	case errors.Is(err, unix.ENODATA), errors.Is(err, unix.ENOTSUP):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("read the SELinux label of %s: %w", path, err)
	default:
		return string(label[:n]), nil
	}
}

// typeOf takes user:role:type:level.
func typeOf(label string) string {
	if fields := strings.Split(label, ":"); len(fields) > 2 {
		return fields[2]
	}
	return label
}
