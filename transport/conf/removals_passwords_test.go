package conf

import (
	"strings"
	"testing"
)

func TestRemovalsNamePasswords(t *testing.T) {
	user := func(keys string) string { return strings.Replace(minimal, `password: "${env:A}"`, keys, 1) }
	before, during, after := minimal, user(`password: "${env:A}", second_password: "${env:B}"`), user(`password: "${env:B}"`)
	mapped := user(`password: "${env:A}", backend_user: shop, backend_password: "${env:S}"`)
	for name, c := range map[string]struct{ live, next, want string }{
		"a rotation begins":       {before, during, ""},
		"a rotation ends":         {during, after, ""},
		"a file from before":      {after, before, "replaces the password of user app with ${env:A}"},
		"a file from its middle":  {after, during, "puts ${env:A} before the password of user app"},
		"an open one is undone":   {during, before, "removes the second password of user app"},
		"the account's password":  {mapped, strings.Replace(mapped, "env:S", "env:T", 1), "replaces the backend_password of user app"},
		"the password for probes": {before, strings.Replace(before, "env:P", "env:Q", 1), "the proxies' probes fail"},
	} {
		got := strings.Join(Removals(mustParse(t, c.live), mustParse(t, c.next)), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestRemovalsShowNoLiteralPassword(t *testing.T) {
	next := mustParse(t, minimal)
	next.Users[0].Password, next.HostGroups[0].Password = "hunter2", "hunter2"
	if got := Removals(mustParse(t, minimal), next); len(got) != 2 || strings.Contains(strings.Join(got, " "), "hunter2") {
		t.Errorf("%q", got)
	}
}

func TestRemovalsNameBackupKeys(t *testing.T) {
	with := func(version string) *Config {
		c := mustParse(t, minimal)
		b := &c.HostGroups[0].Backup
		b.Enabled, b.Storage, b.S3SecretKey, b.Identity = true, "s3://b/p", "${secret:backup.s3."+version+"}", "${secret:backup.id."+version+"}"
		return c
	}
	if same, stale := Removals(with("new"), with("new")), Removals(with("new"), with("old")); len(same) != 0 || len(stale) != 2 {
		t.Errorf("the same keys: %q; former ones: %q", same, stale)
	}
}
