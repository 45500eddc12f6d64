package confedit

import (
	"maps"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/site/userkeys"
)

func TestTakeEntries(t *testing.T) {
	const head = "basic: {config_name: c, user: u, password: p}\nhost_groups:\n  - {name: g, write: \"a:1\", server_accounts: true}\n"
	keys := site.Keys{"networks": "10.0.0.0/8,::1/128,socket", "max_connections": "7", "read_split": "true", "max_staleness": "1m0.5s"}
	names := []string{"a", "b", `odd,"one`, "123"}
	take := TakeEntries("g", []site.Entry{{Names: names[:3], Keys: keys}, {Names: names[3:], Keys: keys}})
	for _, users := range []string{
		"",
		"users:\n  - {replay: true, name: a, password: own, host_group: g, networks: [socket]}\n",
		"users:\n  - {names: [a, b], host_group: g, replay: true}\n",
		"users:\n  - host_group: g\n    password: ${file:/t}\n    password_hashed: true\n    replay: true\n    names:\n      - a\n      - local\n      - b\n",
	} {
		text, err := take(head + users)
		if err != nil {
			t.Fatalf("%s: %v", users, err)
		}
		before, _ := conf.Parse([]byte(head+users), conf.Options{Dev: true}) // the edit has parsed both
		after, _ := conf.Parse([]byte(text), conf.Options{Dev: true})
		for _, name := range names {
			if u, ok := after.User(name); !ok || !maps.Equal(userkeys.Of(*u), keys) {
				t.Errorf("%s has other keys:\n%s", name, text)
			}
		}
		for _, old := range before.Users {
			u, ok := after.User(old.Name)
			if !ok || u.Password != old.Password || u.PasswordHashed != old.PasswordHashed || !slices.Contains(names, u.Name) && *u != old {
				t.Errorf("%s has changed:\n%s", old.Name, text)
			}
		}
		if again, err := take(text); again != text {
			t.Errorf("a second run gives %v:\n%s", err, again)
		}
	}
}
