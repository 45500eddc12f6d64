package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestConfigEdition(t *testing.T) {
	const old = "basic: {config_name: prod, user: u, password: '${env:P}'} # ours\nswitch: {failsafe: no}\nhost_groups: [{name: orders, write: 'a:1, b:1'}]\n"
	const raised, dropped = "edition: 4\n" + old, "switch.auto_failover for orders: from true to false"
	for _, c := range []struct {
		live, args, typed string
		code              int
		says, writes      string
	}{
		{old, "edition", "", ExitOK, "switch.auto_clone for orders: from false to true (needs --allow delete-data)", ""},
		{old, "edition", "", ExitOK, "KEPT BY EXPLICIT KEYS\nswitch.failsafe for orders: false\n", ""},
		{old, "edition -o json", "", ExitOK, `"consent": "delete-data"`, ""},
		{old, "edition --raise", "n\n", ExitFailed, "from 10s to 5s", ""},
		{old, "edition --raise", "y\n", ExitOK, "has defaults version 4 now", `{"content":"` + strings.ReplaceAll(raised, "\n", `\n`) + `"`},
		{old, "edition --raise --yes -o json", "", ExitOK, `"raised": true`, `"expect":"1.0.3"}`},
		{old, "edition --raise --yes --allow delete-data", "", ExitOK, "", `"allow":"delete-data"`},
		{old, "edition --raise --allow all", "", ExitUsage, "want admit-accounts or delete-data", ""},
		{old, "edition --allow delete-data", "", ExitUsage, "needs --raise", ""},
		{old, "push --allow delete-data " + writeFile(t, raised), "", ExitOK, "", `"allow":"delete-data"`},
		{old, "rollback --allow delete-data", "", ExitOK, "", `"allow":"delete-data"`},
		{raised, "edition --raise", "", ExitOK, "the newest", ""},
		{raised, "diff " + writeFile(t, old), "", ExitOK, dropped, ""},
		{raised, "diff -o json " + writeFile(t, old), "", ExitOK, `"key": "switch.auto_failover"`, ""},
		{raised, "push " + writeFile(t, old), "n\n", ExitFailed, dropped, ""},
		{raised, "rollback", "n\n", ExitFailed, dropped, ""},
	} {
		got, written := typing(t.Context(), versioned(old, c.live), strings.NewReader(c.typed), true, "config "+c.args)
		if got.code != c.code || !strings.Contains(got.out+got.err, c.says) || !strings.Contains(written, c.writes) || (written == "") != (c.writes == "") {
			t.Errorf("%s: %+v, wrote %q", c.args, got, written)
		}
	}
	for _, args := range []string{"config edition --raise", "config push " + writeFile(t, raised)} {
		f := versioned(old, old)
		f.handlers[api.ConfigPush] = refuse(api.ConfigCheck, "edition: unknown key")
		f.handlers[api.ClusterView] = say(api.ClusterViewAnswer{Members: []api.Member{{Name: "k1", FeatureLevel: 18}}})
		if got, _ := typing(t.Context(), f, nil, false, args); got.code != ExitRefused || !strings.Contains(got.err, "upgrade keeper k1") {
			t.Errorf("%s under an older leader: %+v", args, got)
		}
	}
}
