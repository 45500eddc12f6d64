package proxy

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
)

// TestRenewedSecrets: a password that is changed in its file needs no push, and one that is gone for a moment changes nothing.
func TestRenewedSecrets(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files := map[string]string{"/etc/zero/app.pw": "old", "/etc/zero/probe.pw": "probe-password"}
		r := newRig(t, func(c *Config) {
			c.ReadSecretFile = func(path string) ([]byte, error) {
				if text, found := files[path]; found {
					return []byte(text), nil
				}
				return nil, fs.ErrNotExist
			}
		})
		content := strings.ReplaceAll(docAB, "password: probe-password", "password: ${file:/etc/zero/probe.pw}") + strings.ReplaceAll(userApp, "app-password", "${file:/etc/zero/app.pw}")
		ok(t, r.push("1.0.0", content))
		uses := func(want string) {
			t.Helper()
			if u, found := r.LookupUser("app"); !found || u.Password != want {
				t.Errorf("the user has the password %q, want %q", u.Password, want)
			}
		}
		uses("old")
		files["/etc/zero/app.pw"] = "new"
		ok(t, r.renewSecrets())
		uses("new")
		delete(files, "/etc/zero/app.pw")
		if err := r.renewSecrets(); err == nil || strings.Contains(err.Error(), "new") {
			t.Errorf("a file that is gone: %v", err)
		}
		uses("new")
	})
}

// passwordFiles returns a configuration with the users app and old, their password files, and the option that reads them.
func passwordFiles() (files map[string]string, reads func(*Config), content string) {
	files = map[string]string{"/app.pw": "first", "/old.pw": "first", "/probe.pw": "probe-password"}
	reads = func(c *Config) {
		c.ReadSecretFile = func(path string) ([]byte, error) {
			if text, found := files[path]; found {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		}
	}
	content = strings.ReplaceAll(docAB, "probe-password", "${file:/probe.pw}") + "users:\n"
	for _, name := range []string{"app", "old"} {
		content += "  - name: " + name + "\n    password: ${file:/" + name + ".pw}\n    host_group: orders\n"
	}
	return files, reads, content
}

// closedUsers is a data plane that records whose sessions it was told to end.
type closedUsers struct {
	Clients
	names []string
}

func (c *closedUsers) CloseUser(name string) int {
	c.names = append(c.names, name)
	return 1
}

// TestOneMissingPassword: only that user is locked out, also after a push, after a restart and on a new proxy, and heartbeats say so.
func TestOneMissingPassword(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files, reads, content := passwordFiles()
		r, sessions := newRig(t, reads), &closedUsers{}
		r.Serves(sessions)
		ok(t, r.push("1.0.0", content))
		onlyOldIsOut := func(when string) {
			t.Helper()
			app, _ := r.LookupUser("app")
			if _, found := r.LookupUser("old"); found || app.Password != "second" {
				t.Errorf("%s: old may log in: %v; app has the password %q", when, found, app.Password)
			}
			r.probers["orders"] = &prober{group: r.live.Load().groups["orders"], result: probeResult{Address: addrA}}
			defer clear(r.probers)
			if got := r.heartbeat(1, api.StatusUp).Probes["orders"].Users; got == nil || len(got.Locked) != 1 || !strings.Contains(got.Locked["old"], "/old.pw") {
				t.Errorf("%s: the heartbeat has %+v", when, got)
			}
		}
		delete(files, "/old.pw")
		files["/app.pw"] = "second"
		for range 2 {
			if err := r.renewSecrets(); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a reading without the file: %v", err)
			}
		}
		onlyOldIsOut("running")
		ok(t, r.push("1.0.1", content))
		onlyOldIsOut("after a push")
		refused(t, r.push("1.0.2", strings.ReplaceAll(content, "/app.pw", "/mistyped.pw")), api.ConfigCheck)
		onlyOldIsOut("after a push with a mistyped path")
		if len(sessions.names) > 0 {
			t.Errorf("the sessions of %v were closed", sessions.names)
		}
		ok(t, r.Close())
		r = reopen(t, r.dir, reads)
		onlyOldIsOut("after a restart")
		r = newRig(t, reads)
		ok(t, r.push("1.0.1", content))
		onlyOldIsOut("on a new proxy")

		files["/old.pw"] = "first"
		ok(t, r.renewSecrets())
		if _, found := r.LookupUser("old"); !found || r.live.Load().withUnread("orders", nil) != nil {
			t.Error("the user stays locked out although its file is back")
		}
	})
}

func TestMissingProbePassword(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files, reads, content := passwordFiles()
		r := newRig(t, reads)
		ok(t, r.push("1.0.0", content))
		delete(files, "/probe.pw")
		files["/app.pw"] = "second"
		for range 2 {
			if err := r.renewSecrets(); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a reading without the file: %v", err)
			}
		}
		now := r.live.Load()
		if now.users["app"].Password != "second" || now.accounts["orders"].password != "probe-password" {
			t.Error("the user's new password is not in use, or the probes have lost theirs")
		}
		if got := now.withUnread("orders", nil); got == nil || !strings.Contains(got.Unread, "/probe.pw") {
			t.Errorf("the heartbeat has %+v", got)
		}
	})
}

// TestRemovedUsersLoseTheirSessions: so does a user who changes its host group, and one who was locked out.
func TestRemovedUsersLoseTheirSessions(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files, reads, content := passwordFiles()
		r, sessions := newRig(t, reads), &closedUsers{}
		r.Serves(sessions)
		ok(t, r.push("1.0.0", content))
		delete(files, "/old.pw")
		ok(t, r.push("1.0.1", content))
		ok(t, r.push("1.0.2", docAB+userApp))
		if !slices.Equal(sessions.names, []string{"old"}) {
			t.Errorf("after the removal of old, closed are %v", sessions.names)
		}
		ok(t, r.push("1.0.3", document("", "orders "+addrA, "other "+addrC)+strings.ReplaceAll(userApp, "orders", "other")))
		if !slices.Equal(sessions.names, []string{"old", "app"}) {
			t.Errorf("after app has changed its group, closed are %v", sessions.names)
		}
	})
}

// TestRenewedCA: the certificates of host groups' servers are read again with the passwords, and only a change counts.
func TestRenewedCA(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		ca := filepath.Join(t.TempDir(), "ca.pem")
		write := func() {
			t.Helper()
			dir := t.TempDir()
			_, err := auth.Own(dir, "db", hclog.NewNullLogger())
			ok(t, err)
			text, err := os.ReadFile(filepath.Join(dir, "tls.pem"))
			ok(t, err)
			ok(t, os.WriteFile(ca, text, 0o600))
		}
		write()
		r := newRig(t)
		ok(t, r.push("1.0.0", strings.Replace(docAB, "- name: orders\n", "- name: orders\n    tls: true\n    tls_ca: "+ca+"\n", 1)))
		before := r.live.Load()
		if before.accounts["orders"].tls == nil {
			t.Fatal("connections to the servers are not encrypted")
		}
		ok(t, r.renewSecrets())
		if r.live.Load() != before {
			t.Error("the same certificates counted as a change")
		}
		write()
		ok(t, r.renewSecrets())
		if r.live.Load() == before {
			t.Error("new certificates were not taken over")
		}
	})
}
