package conf

import (
	"fmt"
	"strings"
	"testing"
)

const usersHead = "basic: {config_name: c, user: u, password: \"${env:P}\"}\nhost_groups:\n  - name: g\n    write: a:1, b:1\n"

func TestTenThousandUsersFit(t *testing.T) {
	var doc strings.Builder
	doc.WriteString(usersHead + "users:\n  - host_group: g\n    password: ${file:/users}\n    networks: 10.0.0.0/8, socket, 10.1.1.1\n    names:\n")
	for i := range 10_000 {
		fmt.Fprintf(&doc, "      - customer_shop_%05d\n", i)
	}
	c := mustParse(t, doc.String())
	if last := c.Users[len(c.Users)-1]; len(c.Users) != 10_000 || last.Name != "customer_shop_09999" || last.BackendUser != last.Name ||
		!last.Listed || last.Networks != "10.0.0.0/8,10.1.1.1/32,socket" {
		t.Errorf("%d users, the last is %+v", len(c.Users), last)
	}
}

func TestBadUserKeys(t *testing.T) {
	user := func(keys string) string { return "users:\n  - {host_group: g, password: \"${env:P}\", " + keys + "}\n" }
	for tail, want := range map[string]string{
		user("name: a, networks: []"):                   "must have 1 to 64",
		user("name: a, networks: 10.0.0.5/24"):          "write 10.0.0.0/24 or 10.0.0.5",
		user("name: a, networks: \"10.0.%\""):           "must be an address",
		user("name: a, names: [b]"):                     "give one of them",
		user("names: [a, b, a]"):                        "a is in users[0] already",
		user("names: [\"a b\"]"):                        "entry 1 must be",
		user("name: a, second_password: secret"):        "a literal password is refused",
		"    flavor: mysql\n    client_address: true\n": "MySQL takes no PROXY header",
	} {
		if _, err := Parse([]byte(usersHead+tail), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", tail, err, want)
		}
	}
}

func TestTable(t *testing.T) {
	table, err := Ref("${env:T}").ResolveTable(nil, func(string) (string, bool) {
		return "# users\n\na\tone two\r\nb  x\nb x\nc x\nc y\nc x\nd\n", true
	})
	if err != nil || len(table) != 4 || table["a"] != "one two" || table["b"] != "x" || table["c"] != "" || table["d"] != "" {
		t.Errorf("%d entries, %v", len(table), err)
	}
}

func FuzzTable(f *testing.F) {
	f.Add("a b\n#c\n\td\te\r\n")
	f.Fuzz(func(t *testing.T, content string) {
		table, _ := Ref("${env:T}").ResolveTable(nil, func(string) (string, bool) { return content, true })
		for user, secret := range table {
			if user == "" || checkSecret(secret.Reveal()) != nil {
				t.Errorf("%q has an unusable secret", user)
			}
		}
	})
}
