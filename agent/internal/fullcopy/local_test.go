package fullcopy

import (
	"syscall"
	"testing"
)

func TestWorkHasTheDataDirectorysLabel(t *testing.T) {
	const attribute, label = "security.selinux", "system_u:object_r:mysqld_db_t:s0\x00"
	data := t.TempDir()
	if err := syscall.Setxattr(data, attribute, []byte(label), 0); err != nil {
		t.Skipf("NOT TESTED: a label needs root: %v", err)
	}
	l := Local{Dir: data + ".zero-backup", dataDir: data}
	if err := l.makeDirs(); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(label))
	if _, err := syscall.Getxattr(l.Dir, attribute, got); err != nil || string(got) != label {
		t.Errorf("the label is %q, %v", got, err)
	}
}
