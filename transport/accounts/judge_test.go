package accounts

import (
	"net/netip"
	"strings"
	"testing"
)

const ordinary = Native + ",0,0,0,0,0,0,0,0,0,0,,none"

// listOf has accounts such as "app@%=rights" on a server that resolves names.
func listOf(t *testing.T, accounts string) *List {
	rows := [][]string{{rowServer, "", "10.0.0.1", "mysql", "00"}}
	for text := range strings.FieldsSeq(accounts) {
		account, rights, _ := strings.Cut(text, "=")
		user, host, _ := strings.Cut(account, "@")
		rows = append(rows, []string{rowAccount, user, host, ordinary, ""}, []string{rowGrant, user, host, "db", rights})
	}
	l, err := Parse(rows)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

var proxy = Origin{Addr: netip.MustParseAddr("10.0.0.1"), Name: "db1.example"}

func TestHostNames(t *testing.T) {
	for _, c := range []struct {
		accounts, client string
		want             Cause
	}{
		{"app@%.example=a", "WEB.example", 0},
		{"app@%.example=a", "", causeNoAccount},
		{"app@web.example=a", "web.example", causeNotFromProxy},
		{"app@web.example=a app@db1.example=a", "web.example", 0},
		{"app@web.example=a app@%=b", "web.example", causeDiffers},
		{"app@web.example=a app@%=b", "mail.example", 0},
		{"app@web.example=a app@%=b", "", causeDiffers}, // the server may know the name
		{"app@web.example=a app@%=a", "", 0},
		{"app@localhost=a app@%=b", "", 0},
		{"@db1.example=a app@%=a", "web.example", causeAnonymous},
	} {
		var got Cause
		if _, r := listOf(t, c.accounts).Judge(Login{User: "app", Client: Origin{Addr: netip.MustParseAddr("10.0.1.5"), Name: c.client}, Proxy: proxy}); r != nil {
			got = r.Cause
		}
		if got != c.want {
			t.Errorf("%s from %q: cause %d, want %d", c.accounts, c.client, got, c.want)
		}
	}
}

func TestObstacles(t *testing.T) {
	l := listOf(t, "fine@%=a fine@localhost=b twin@10.0.0.%=a twin@10.0.1.%=a far@10.0.1.0/255.255.255.0=a wp@localhost=a report@10.0.1.%=a report@%=b zero_repl@%=a")
	want := map[string]Cause{"'far'@'10.0.1.0/255.255.255.0'": causeNotFromProxy, "'wp'@'localhost'": causeLocal, "'report'@'10.0.1.%'": causeDiffers}
	for _, r := range l.Obstacles([]Origin{proxy}, true) {
		if want[r.Account.String()] != r.Cause {
			t.Errorf("unexpected: %v", r)
		}
		if advice := r.Error(); strings.Contains(advice, "RENAME") || strings.Contains(advice, "invite --application") != r.ForHost() {
			t.Errorf("bad advice: %s", advice)
		}
		delete(want, r.Account.String())
	}
	if len(want) > 0 {
		t.Errorf("missing: %v", want)
	}
}

func TestRolesOfAnotherHost(t *testing.T) {
	for _, c := range []struct {
		flavor, host, admin string
		want                Cause
	}{{"mariadb", "%", "1", causeAdministrator}, {"mariadb", "%.1", "0", causeDiffers}, {"mariadb", "10.9.%", "1", 0}, {"mysql", "%", "1", 0}} {
		l, err := Parse([][]string{
			{rowServer, "", "10.0.0.1", c.flavor, "10"},
			{rowAccount, "app", "10.0.0.0/255.255.0.0", ordinary, ""},
			{rowAccount, "app", c.host, ordinary, ""},
			{rowAccount, "chief", "", ",0,0,0,0," + c.admin + ",0,0,1,0,0,,none", ""},
			{rowRole, "app", c.host, "chief@", "N"},
		})
		if err != nil {
			t.Fatal(err)
		}
		var got Cause
		if _, r := l.Judge(Login{User: "app", Client: Origin{Addr: netip.MustParseAddr("10.0.1.5")}, Proxy: proxy}); r != nil {
			got = r.Cause
		}
		if got != c.want {
			t.Errorf("%+v: cause %d", c, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("server|||mysql|00\naccount|a|1_.%|" + ordinary + "|\nrole|a|1_.%|a@1_.%|N\ngrant|a|10.0.0.0/8|db|Y")
	f.Fuzz(func(_ *testing.T, text string) {
		var rows [][]string
		for line := range strings.SplitSeq(text, "\n") {
			rows = append(rows, strings.Split(line, "|"))
		}
		if l, err := Parse(rows); err == nil {
			l.Obstacles([]Origin{proxy}, false)
		}
	})
}

func TestAccountNamesStayText(t *testing.T) {
	for user, want := range map[string]string{"app": "'app'@'%'", "o'brien": "`o'brien`@'%'", "a\\`b": "`a\\``b`@'%'"} {
		if got := (&Account{User: user, Host: "%"}).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
