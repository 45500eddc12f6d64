package fleet

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// NeedZabbix returns the directory into which Debian's Zabbix packages are unpacked: $ZERO_ZABBIX, or bin/zabbix in the sources.
// It skips the test if the programs are missing. With CI=true the test fails instead.
func NeedZabbix(t testkit.TB) string {
	t.Helper()
	dir := os.Getenv("ZERO_ZABBIX")
	if dir == "" {
		root, err := moduleRoot()
		if err != nil {
			testkit.Missing(t, "ZERO_ZABBIX", err)
		}
		dir = filepath.Join(root, "bin", "zabbix")
	}
	if _, err := os.Stat(filepath.Join(dir, "usr", "sbin", "zabbix_proxy")); err != nil {
		testkit.Missing(t, "Zabbix 6.0", fmt.Errorf("%w (`make zabbix-programs` unpacks it)", err))
	}
	return dir
}
