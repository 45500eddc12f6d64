package userkeys

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestEveryUserKeyIsSharedOrLocal(t *testing.T) {
	local := []string{"name", "names", "host_group", "password", "second_password", "password_hashed", "backend_user", "backend_password"}
	for _, key := range conf.Schema() {
		name, ofUser := strings.CutPrefix(key.Path, "users[].")
		if _, shared := keyDefaults[name]; ofUser && shared == slices.Contains(local, name) {
			t.Errorf("decide whether a standby takes over %s", name)
		}
	}
	for _, d := range conf.Defaults() {
		if strings.HasPrefix(d.Key, "users[].") {
			t.Errorf("Keys leaves out defaults, but that of %s depends on a site's edition", d.Key)
		}
	}
}
