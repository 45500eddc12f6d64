package selinux

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestCopyLabel(t *testing.T) {
	const data, other, sameType = "system_u:object_r:mysqld_db_t:s0\x00", "system_u:object_r:var_lib_t:s0\x00", "user_u:object_r:mysqld_db_t:s0\x00"
	labelled := func(label string) string {
		dir := t.TempDir()
		if label == "" {
			return dir
		}
		if err := unix.Setxattr(dir, attribute, []byte(label), 0); err != nil {
			t.Skipf("NOT TESTED: a label needs root: %v", err)
		}
		return dir
	}
	defer func() { setAttribute = unix.Lsetxattr }()
	for _, c := range []struct {
		server, has, want string
		refusal           error
		fails             bool
	}{
		{},
		{has: other, want: other},
		{server: data, has: other, want: data},
		{server: data, refusal: unix.EPERM},
		{server: data, has: other, want: other, refusal: unix.ENOTSUP},
		{server: data, has: sameType, want: sameType, refusal: unix.EACCES},
		{server: data, has: other, want: other, refusal: unix.EACCES, fails: true},
	} {
		setAttribute = unix.Lsetxattr
		if c.refusal != nil {
			setAttribute = func(string, string, []byte, int) error { return c.refusal }
		}
		dir := labelled(c.has)
		outcome := CopyLabel(labelled(c.server), dir)
		if got, err := labelOf(dir); err != nil || got != c.want || (outcome != nil) != c.fails {
			t.Errorf("%#v: the outcome is %v, and the label %q, %v", c, outcome, got, err)
		}
	}
}
