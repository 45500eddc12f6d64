package conf

import (
	"strings"
	"testing"
)

func TestServerAccounts(t *testing.T) {
	const (
		fleet  = "basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups: [{name: g, write: 'a:1, b:1'}]\n"
		owned  = "- {name: shop, host_group: g, replay: true}\n- {names: [x, z], host_group: g}\n"
		listed = "- {name: app, host_group: g, password: '${env:P}'}\n"
	)
	for users, olderSees := range map[string]int{owned: 0, owned + listed: 1} {
		sent := ForProxies([]byte("edition: 3\n" + fleet + "users:\n" + users))
		if c, err := Parse(sent, Options{}); err != nil || len(c.Users) != olderSees || c.HasServerAccountsKey() {
			t.Errorf("an older proxy reads %+v, %v from\n%s", c, err, sent)
		}
		c, err := Parse(FromKeepers(sent), Options{})
		if err != nil || len(c.Users) != olderSees+3 || !c.HostGroups[0].ServerAccounts || !c.Users[0].ServerOwned || !c.Users[0].Replay {
			t.Errorf("a proxy reads %+v, %v from\n%s", c, err, sent)
		}
	}
	for text, want := range map[string]string{
		"edition: 2\n" + fleet + "users:\n" + owned:                                           "password: is required",
		"edition: 3\n" + fleet + "users: [{name: a, host_group: g, password_hashed: true}]\n": "no password beside it",
	} {
		if _, err := Parse([]byte(text), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if c, err := Parse([]byte("edition: 3\n"+fleet), Options{}); err != nil || len(c.Warnings) > 0 {
		t.Errorf("without users: %+v, %v", c, err)
	}
}
