package confedit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

const commented = `# The shop.
basic:
  config_name: shop
  user: probe
  password: ${file:/p}
switch:
  never: [b:1, z:1]
host_groups:
  - name: orders
    write:
      - a:1 # rack 1
      - b:1 # rack 2
      - c:1
    active_write: 2
    read: b:1@5, c:1   # reports
    switch:
      prefer: b:1

  # Invoices.
  - name: billing
    write: z:1
users:
  - name: app
    password: ${file:/a}
    host_group: orders
  - names:
      - s1, s2
      - s3
    password: ${file:/s}
    host_group: billing
# The end.
`

// layouts all mean the same.
var layouts = map[string]string{
	"commented": commented,
	"Windows":   "\ufeff---\r\n" + strings.ReplaceAll(commented, "\n", "\r\n") + "...",
	"flush lists": `users:
- {name: app, password: "${file:/a}", host_group: orders}
-
  names: [s1, s2, s3]
  password: ${file:/s}
  host_group: billing
basic: {config_name: shop, user: probe, password: "${file:/p}"}
switch: {never: "b:1, z:1"}
host_groups:
- active_write: 2
  name: orders
  write: [
    "a:1", "B:1",
    "c:1"
    ]
  read:
  - b:1@5
  - c:1
  switch: {prefer: ["b:1"]}
- {name: billing, write: "z:1", switch: {}}`,
	"JSON": `{"basic": {"config_name": "shop", "user": "probe", "password": "${file:/p}"}, "switch": {"never": ["b:1", "z:1"]},
"host_groups": [{"name": "orders", "write": ["a:1", "b:1", "c:1"], "active_write": 2, "read": ["b:1@5", "c:1"], "switch": {"prefer": ["b:1"]}},
{"name": "billing", "write": ["z:1"]}], "users": [{"name": "app", "password": "${file:/a}", "host_group": "orders"},
{"names": ["s1", "s2", "s3"], "password": "${file:/s}", "host_group": "billing"}]}`,
}

func all(edits ...Edit) Edit {
	return func(text string) (_ string, err error) {
		for _, e := range edits {
			if text, err = e(text); err != nil {
				break
			}
		}
		return text, err
	}
}

func meaning(t *testing.T, text string) string {
	t.Helper()
	c, err := conf.Parse([]byte(text), conf.Options{})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	out := fmt.Sprintf("%+v", c.Users)
	for _, g := range c.HostGroups {
		out += fmt.Sprintln(g.Name, g.Flavor, g.Write, g.Observers, g.Read, g.ActiveWrite, g.Pool, g.Switch)
	}
	return out
}

func TestAnEditChangesOnlyItsLinesAndMeansTheSameInEveryLayout(t *testing.T) {
	const (
		app    = "  - name: app\n    password: ${file:/a}\n    host_group: orders\n"
		shops  = "  - names:\n      - s1, s2\n      - s3\n    password: ${file:/s}\n    host_group: billing\n"
		second = "    write: z:1\n"
	)
	nobody := all(RemoveUser("app"), RemoveUser("s1"), RemoveUser("s2"), RemoveUser("s3"))
	for name, c := range map[string]struct {
		edit    Edit
		changes []string // old and new
	}{
		"a server":    {AddServer("billing", "y:1", false), []string{second, "    write: z:1, y:1\n"}},
		"an observer": {AddServer("orders", "[::2]:1", true), []string{"- c:1\n", "- c:1\n      - \"[::2]:1\"\n", "prefer: b:1\n", "prefer: b:1\n    observers: \"[::2]:1\"\n"}},
		"without a server": {RemoveServer("b:1"), []string{
			"      - b:1 # rack 2\n", "", "write: 2", "write: 1", "b:1@5, ", "", "prefer: b:1", "prefer: []", "[b:1, z:1]", "z:1",
		}},
		"without the first primary": {RemoveServer("c:1"), []string{"      - c:1\n    active_write: 2\n", "", "@5, c:1", "@5"}},
		"a group":                   {AddGroup(Group{"007", "mysql", []string{"m:1", "n:1"}}), []string{second, second + "  - name: \"007\"\n    write: m:1, n:1\n    flavor: mysql\n"}},
		"without a group":           {RemoveGroup("billing"), []string{"  - name: billing\n" + second, "", shops, "", "[b:1, z:1]", "b:1"}},
		"keys": {all(SetGroupSwitch("billing", "failsafe", "true"), SetGroup("billing", "pool", "true")), []string{
			second, second + "    switch:\n      failsafe: true\n    pool: true\n",
		}},
		"without a section's last key": {SetGroupSwitch("orders", "prefer", ""), []string{"    switch:\n      prefer: b:1\n", ""}},
		"a user":                       {AddUser("#ü\"x", "orders", "${file:/n}"), []string{shops, shops + "  - name: \"#ü\\\"x\"\n    password: ${file:/n}\n    host_group: orders\n"}},
		"passwords":                    {SetPasswords("app", "${file:/a}", "${file:/b}"), []string{app, app + "    second_password: ${file:/b}\n"}},
		"without listed users":         {all(RemoveUser("s1"), RemoveUser("s3")), []string{"s1, s2\n      - s3", "s2"}},
		"without users":                {nobody, []string{"users:\n" + app + shops, ""}},
		"the first user":               {all(nobody, AddUser("app", "orders", "${file:/a}")), []string{shops, ""}},
	} {
		want := strings.NewReplacer(c.changes...).Replace(commented)
		for layout, text := range layouts {
			got, err := c.edit(text)
			if err != nil || layout == "commented" && got != want || meaning(t, got) != meaning(t, want) {
				t.Errorf("%s, %s: %v\n%s", name, layout, err, got)
			} else if again, err := c.edit(got); again != got {
				t.Errorf("%s, %s, again: %v\n%s", name, layout, err, again)
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	for want, edit := range map[string]Edit{
		"no host group":         AddServer("x", "y:1", false),
		"port is missing":       AddServer("orders", "y", false),
		"invalid configuration": AddServer("orders", "z:1", false),
		"only server":           RemoveServer("z:1"),
		"last host group":       all(RemoveGroup("billing"), RemoveGroup("orders")),
		"other servers":         AddGroup(Group{Name: "orders", Servers: []string{"y:1"}}),
		"belongs to host group": AddUser("s1", "orders", "${file:/a}"),
		"no entry of its own":   SetPasswords("s1", "${file:/a}", ""),
	} {
		if _, err := edit(commented); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
