package proxy

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/conf"
)

// TestManyUsersCostFewLogins: the number of repeated logins does not grow with the users, and a refused account is still found.
func TestManyUsersCostFewLogins(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var users []mysql.User
		for i := range 10_000 {
			users = append(users, mysql.User{Name: fmt.Sprint("u", i), Password: "p"})
		}
		servers, refusals := []string{"a:1", "b:1"}, map[string]uint64{}
		tests := newUserTests(time.Hour)
		tests.visit = func(user string) mysql.Visit { return mysql.Visit{Refusals: refusals[user]} }
		tests.login = func(_ context.Context, l userLogin, _ mysql.User, _ attempt) (attempt, bool) {
			if refusals[l.name] > 0 {
				return attempt{at: time.Now(), known: true, refused: "1045"}, false
			}
			return attempt{at: time.Now(), known: true}, false
		}
		settle := func(what string, want int) (needed []userLogin) {
			t.Helper()
			total := 0
			for made := 1; made > 0; total += made {
				needed, made = tests.round(t.Context(), servers, users)
			}
			if total != want {
				t.Fatalf("%s: %d logins, want %d", what, total, want)
			}
			return needed
		}
		settle("10,000 users without clients", 0)
		for i := range 500 {
			users[i].Password = "changed"
		}
		settle("500 changed users", 1000)
		for l, a := range tests.attempts {
			a.at = a.at.Add(-2 * time.Hour)
			tests.attempts[l] = a
		}
		settle("a period later", 2*repeats)
		refusals["u499"]++
		if found := summary(settle("a server has refused a client", 2), tests.attempts, nil); found.Users != 500 || found.Refused["b:1"]["u499"] == "" {
			t.Errorf("%+v", found)
		}
	})
}

// TestALostAccountIsFoundAmongMany: a changed account costs one login for each user, on that server alone.
func TestALostAccountIsFoundAmongMany(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var users []mysql.User
		for i := range 1000 {
			users = append(users, mysql.User{Name: fmt.Sprint("u", i), Password: "p"})
		}
		tests, dropped := newUserTests(5*time.Second), map[string]string{}
		tests.visit = func(string) mysql.Visit { return mysql.Visit{} }
		tests.changes = func(_ context.Context, address string) (string, error) { return "dropped " + dropped[address], nil }
		tests.login = func(_ context.Context, l userLogin, _ mysql.User, _ attempt) (attempt, bool) {
			if dropped[l.address] == l.name {
				return attempt{at: time.Now(), known: true, refused: "1045"}, false
			}
			return attempt{at: time.Now(), known: true}, false
		}
		for _, step := range []struct {
			drop   string
			logins int
		}{{"", 2000}, {"", 0}, {"u999", 1000}, {"u999", 1}} {
			dropped["b:1"] = step.drop
			time.Sleep(6 * time.Second)
			needed, made := tests.round(t.Context(), []string{"a:1", "b:1"}, users)
			if found := summary(needed, tests.attempts, nil); made != step.logins || (found.Refused["b:1"]["u999"] == "") != (step.drop == "") {
				t.Fatalf("%+v: %d logins, %+v", step, made, found)
			}
		}
	})
}

func TestPasswordFiles(t *testing.T) {
	hash := "*" + strings.Repeat("ab", 20)
	files := map[string]string{"/table": "a " + hash + "\nb plain\n", "/one": "first\n", "/empty": ""}
	p := &Proxy{cfg: Config{ReadSecretFile: func(path string) ([]byte, error) {
		if content, ok := files[path]; ok {
			return []byte(content), nil
		}
		return nil, os.ErrNotExist
	}}}
	listed := func(name string) conf.User {
		return conf.User{Name: name, Password: "${file:/table}", SecondPassword: "${file:/empty}", Listed: true, PasswordHashed: true}
	}
	single := func(name string, second conf.Ref) conf.User {
		return conf.User{Name: name, Password: "${file:/one}", SecondPassword: second}
	}
	s := p.readSecrets(&conf.Config{Users: []conf.User{
		listed("a"), listed("b"), listed("c"), single("d", "${file:/gone}"), single("e", "${file:/empty}"), single("f", "${file:/one}"),
	}})
	if len(s.users) != 4 || s.users["a"].Password != strings.ToUpper(hash) || s.users["d"].SecondPassword != "" || s.users["f"].SecondPassword != "first" {
		t.Errorf("%d users, unread: %v", len(s.users), s.unreadUsers)
	}
	if got := fmt.Sprint(s.unreadUsers); !strings.Contains(got, "holds no hash") || !strings.Contains(got, "no line for it") || strings.Contains(got, "plain") {
		t.Error(got)
	}
}

// TestUntestableUsersLoseTheirResults: after a push of client_address, a user without clients is neither refused nor counted as tried.
func TestUntestableUsersLoseTheirResults(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		tests, users, servers := newUserTests(time.Hour), []mysql.User{{Name: "u", Password: "p"}}, []string{"127.0.0.1:1"}
		tests.visit = func(string) mysql.Visit { return mysql.Visit{} }
		tests.login = func(ctx context.Context, l userLogin, u mysql.User, before attempt) (attempt, bool) {
			return (&prober{group: new(group)}).tryUser(ctx, mysql.Dialer{ClientAddress: true, Dial: simnet.DialContext}, l, u, mysql.Visit{}, before)
		}
		tests.attempts = map[userLogin]attempt{loginsOf(servers, users)[0]: {at: time.Now().Add(-2 * time.Hour), known: true, refused: "1045"}}
		needed, changed := tests.round(t.Context(), servers, users)
		if found := summary(needed, tests.attempts, nil); found != nil || changed != 1 {
			t.Errorf("%d results have changed: %+v", changed, found)
		}
	})
}

// TestRotationKeepsTheNewPassword: the second file is renamed over the first while the proxy reads them.
func TestRotationKeepsTheNewPassword(t *testing.T) {
	files := map[string]string{"/first": "old", "/second": "new"}
	p := &Proxy{cfg: Config{ReadSecretFile: func(path string) ([]byte, error) {
		content, ok := files[path]
		files = map[string]string{"/first": "new"}
		if !ok {
			return nil, os.ErrNotExist
		}
		return []byte(content), nil
	}}}
	s := p.readSecrets(&conf.Config{Users: []conf.User{{Name: "u", Password: "${file:/first}", SecondPassword: "${file:/second}"}}})
	if u := s.users["u"]; u.Password != "new" && u.SecondPassword != "new" {
		t.Errorf("the user has %q and %q", u.Password, u.SecondPassword)
	}
}
