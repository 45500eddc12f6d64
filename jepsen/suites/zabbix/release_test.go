package zabbix

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// release is one version of Zabbix's programs.
type release struct {
	version string
	root    string   // where they are unpacked
	loader  []string // starts a program with the libraries of another suite of Debian
}

func zabbix60(t *testing.T) release { return release{version: "6.0", root: fleet.NeedZabbix(t)} }

// zabbix70 is in the directory beside 6.0.
func zabbix70(t *testing.T) release {
	root := filepath.Join(filepath.Dir(fleet.NeedZabbix(t)), "zabbix7")
	loaders, err := filepath.Glob(filepath.Join(root, "usr/lib/*-linux-gnu/ld-linux-*.so.*"))
	must(t, err)
	if len(loaders) == 0 {
		testkit.Missing(t, "Zabbix 7.0", fmt.Errorf("%s has no programs (`make zabbix-programs` unpacks them)", root))
	}
	return release{version: "7.0", root: root, loader: []string{loaders[0], "--library-path", filepath.Dir(loaders[0])}}
}

// command returns the program and the arguments that run a file below the root.
func (r release) command(file string, args ...string) (string, []string) {
	all := append(append(append([]string(nil), r.loader...), filepath.Join(r.root, file)), args...)
	return all[0], all[1:]
}

// differs picks what the two versions name differently.
func differs[T any](r release, in60, in70 T) T {
	if r.version == "7.0" {
		return in70
	}
	return in60
}
