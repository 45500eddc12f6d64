package confedit

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

const withAccounts = `basic: {config_name: shop, user: probe, password: "${file:/p}"}
host_groups:
  - {name: orders, write: "a:1", server_accounts: true}
  - {name: billing, write: "z:1", server_accounts: false}
users:
  - {name: app, password: "${file:/a}", host_group: orders, networks: 10.9.9.0/24}
  - {names: [s1, "007", '"a,b"'], password: "${file:/s}", host_group: orders}
  - {name: options, host_group: orders, replay: true}
  - {name: limited, host_group: orders, require_tls: true}
  - {name: clerk, password: "${file:/c}", host_group: billing}
`

func TestDismissedUsersStayOut(t *testing.T) {
	parse := func(text string) *conf.Config {
		c, err := conf.Parse([]byte(text), conf.Options{})
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		return c
	}
	several := all(DismissUser("app"), DismissUser("007"), DismissUser("a,b"), DismissUser("app"))
	for name, c := range map[string]struct {
		edit          Edit
		removed, gone string
		warning       string
	}{
		"a password":              {DismissUser("app"), "app", "", "removes user app of host group orders: its clients can no longer log in"},
		"only options":            {DismissUser("options"), "", "options", "then logs in without the entry's options"},
		"a limit":                 {DismissUser("limited"), "limited", "", "can no longer log in"},
		"without server_accounts": {DismissUser("clerk"), "", "clerk", "can no longer log in"},
		"no entry":                {DismissUser("typo"), "", "typo", ""},
		"several":                 {several, "app 007 a,b", "", "removes user 007"},
		"added again":             {all(several, AddUser("007", "orders", "")), "app a,b", "", ""},
		"added to another group":  {all(DismissUser("app"), AddUser("app", "billing", "${file:/a}")), "", "", ""},
		"its account is dropped":  {all(several, ForgetRemoved("app"), ForgetRemoved("s1")), "007 a,b", "app", ""},
	} {
		text, err := c.edit(withAccounts)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		before, after := parse(withAccounts), parse(text)
		var removed []string
		for _, u := range after.Users {
			if u.Removed() {
				removed = append(removed, u.Name)
			}
		}
		if strings.Join(removed, " ") != c.removed || strings.Count(text, conf.NoNetwork) > 1 {
			t.Errorf("%s: the removed users are %q, want %q in one entry:\n%s", name, removed, c.removed, text)
		}
		for _, u := range before.Users {
			if _, kept := after.User(u.Name); kept == (u.Name == c.gone) {
				t.Errorf("%s: user %s has an entry: %v", name, u.Name, kept)
			}
		}
		if said := strings.Join(conf.Removals(before, after), "\n"); !strings.Contains(said, c.warning) {
			t.Errorf("%s: the push says %q, want %q", name, said, c.warning)
		}
		for _, user := range removed {
			forgotten, err := ForgetRemoved(user)(text)
			want := "undoes the removal of user " + user + " of host group orders: its account can log in again"
			if err != nil || !slices.Contains(conf.Removals(after, parse(forgotten)), want) || !slices.Contains(conf.Removals(after, before), want) {
				t.Errorf("%s: a push that admits %s again does not say so: %v", name, user, err)
			}
		}
	}
}
