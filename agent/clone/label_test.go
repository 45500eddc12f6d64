package clone

import (
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestWorkHasTheDataDirectorysLabel(t *testing.T) {
	const attribute, label = "security.selinux", "system_u:object_r:mysqld_db_t:s0\x00"
	data := t.TempDir()
	if err := syscall.Setxattr(data, attribute, []byte(label), 0); err != nil {
		t.Skipf("NOT TESTED: a label needs root: %v", err)
	}
	ps, err := placesOf(mysql.Layout{DataDir: data}, "")
	must(t, err)
	must(t, ps.create())
	got := make([]byte, len(label))
	if _, err := syscall.Getxattr(data+".zero-clone", attribute, got); err != nil || string(got) != label {
		t.Errorf("the label is %q, %v", got, err)
	}
}
