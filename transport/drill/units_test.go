package drill

import (
	"io/fs"
	"testing"
	"testing/fstest"
)

func TestUnitOf(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/mariadb.service\n":                                             "mariadb.service",
		"2:cpu:/\n1:name=systemd:/system.slice/system-mariadb.slice/mariadb@a.service\n": "mariadb@a.service",
		"0::/system.slice/docker-1.scope\n":                                              "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/zero.service\n":            "",
	} {
		root := fstest.MapFS{"run/systemd/system": {Mode: fs.ModeDir}, "proc/7/cgroup": {Data: []byte(groups)}}
		if got, err := unitOf(root, 7); got != want || err != nil {
			t.Errorf("%q: %q, %v", groups, got, err)
		}
	}
}

func TestOnlyAnEnabledUnitPasses(t *testing.T) {
	link := func(to string) *fstest.MapFile { return &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(to)} }
	const wanted = "systemd/system/multi-user.target.wants/"
	unit := link("/usr/lib/systemd/system/a.service")
	for name, root := range map[string]fstest.MapFS{
		"enabled":              {"etc/" + wanted + "a.service": unit},
		"disabled":             {"etc/" + wanted + "b.service": unit},
		"only until the boot":  {"run/" + wanted + "a.service": unit},
		"enabled, then masked": {"etc/" + wanted + "a.service": unit, "etc/systemd/system/a.service": link("/dev/null")},
	} {
		if found, err := tryUnit(root, "a.service"); err != nil || (len(found) == 0) != (name == "enabled") {
			t.Errorf("%s: %v, %v", name, found, err)
		}
	}
}
