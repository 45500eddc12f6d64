package security

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// userSite is a fleet whose agents manage accounts.
type userSite struct {
	*stage.Stage
	t *testing.T
}

func newUserSite(t *testing.T, flavor string, cfg stage.Config) userSite {
	t.Parallel()
	trace := []string{"--log-level", "trace"}
	cfg.KeeperArgs, cfg.ProxyArgs, cfg.AgentArgs = trace, append(cfg.ProxyArgs, trace...), trace
	s, err := stage.Set(t.Context(), newFleet(t, fleet.Options{Flavor: flavor, Trust: "closed"}), cfg)
	must(t, err)
	return userSite{s, t}
}

// says runs zeroctl, and wants an exit code and a text. It returns the standard output.
func (s userSite) says(code int, text, stdin, command string) string {
	s.t.Helper()
	r, err := s.Fleet.ZeroctlInput(s.t.Context(), stdin, strings.Fields(command)...)
	s.t.Logf("zeroctl %s\n%s%s", command, r.Stdout, r.Stderr)
	if err != nil || r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
		s.t.Errorf("zeroctl %s: exit code %d, %v; want %d and %q", command, r.Code, err, code, text)
	}
	return r.Stdout
}

func (s userSite) password(command string) string {
	s.t.Helper()
	var answer struct{ Password string }
	if err := json.Unmarshal([]byte(s.says(0, "", "", command+" -o json")), &answer); err != nil || answer.Password == "" {
		s.t.Errorf("zeroctl %s printed no password: %v", command, err)
	}
	return answer.Password
}

func execAs(ctx context.Context, address, user, password, statement string) error {
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/", user, password, address))
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, statement)
	return errors.Join(err, db.Close())
}

func (s userSite) admits(address, user, password string, want bool) {
	s.t.Helper()
	if err := execAs(s.t.Context(), address, user, password, "DO 1"); want != (err == nil) || err != nil && !strings.Contains(err.Error(), "Access denied") {
		s.t.Errorf("login of %s at %s: %v, want success: %v", user, address, err, want)
	}
}

func (s userSite) awaitLogin(p *fleet.Proxy, user, password string) {
	s.t.Helper()
	await(s.t, func(ctx context.Context) error { return execAs(ctx, p.MySQL(), user, password, "DO 1") })
}

// hides reads the logs, the daemons' directories, the binary logs, a snapshot and a debug bundle. Only the proxies' copies may have the passwords.
func (s userSite) hides(passwords ...string) {
	s.says(0, "", "", "snapshot save hides.snap")
	s.says(0, "", "", "debug bundle hides.tar.gz")
	unpacked, err := s.Fleet.Run(s.t.Context(), "gunzip", "hides.tar.gz")
	must(s.t, errors.Join(err, expect(unpacked.Code == 0, "gunzip: %s", unpacked.Stderr)))
	copies := map[string]bool{}
	must(s.t, filepath.WalkDir(s.Fleet.Dir(), func(path string, e fs.DirEntry, err error) error {
		var content []byte
		if err == nil && e.Type().IsRegular() && !strings.Contains(e.Name(), "ib_") { // InnoDB's large redo logs
			content, err = os.ReadFile(path)
		}
		for _, password := range passwords {
			if !bytes.Contains(content, []byte(password)) {
				continue
			}
			copies[password] = true
			if filepath.Base(filepath.Dir(path)) != "fleet-secrets" {
				s.t.Errorf("%s holds a password", path)
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // a daemon's temporary file
			return nil
		}
		return err
	}))
	must(s.t, expect(len(copies) == len(passwords), "the search found %d of %d passwords in the proxies' copies", len(copies), len(passwords)))
}

// removes takes a user with a password through its removal, and through each way back.
func (s userSite) removes(proxy, primary, user, password string) {
	ctx := s.t.Context()
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/", user, password, proxy))
	must(s.t, err)
	defer db.Close()
	session, err := db.Conn(ctx)
	must(s.t, err)
	defer session.Close()
	remove := func() {
		s.says(0, "The proxies refuse user "+user, "", "user remove "+user)
		s.admits(proxy, user, password, false)
	}
	remove()
	_, err = session.ExecContext(ctx, "DO 1")
	must(s.t, expect(err != nil, "a session has outlasted its user"))
	s.admits(primary, user, password, true)
	s.says(0, "refuse the removed users: "+user, "", "user list")
	remove()
	s.says(0, "", "", "config rollback")
	s.admits(proxy, user, password, true)
	remove()
	s.says(3, "was not added", "wrong\n", "user add "+user+" --password-stdin")
	s.admits(proxy, user, password, false)
	s.says(0, "existing account", password+"\n", "user add "+user+" --password-stdin")
	remove()
	s.says(0, "the servers check its password", "", "user add "+user+" --existing")
	s.admits(proxy, user, password, true)
	s.says(0, "also log in without an entry", "", "user remove "+user)
	s.admits(proxy, user, password, true)
	must(s.t, expect(!strings.Contains(s.says(0, "", "", "config show"), ": "+user+"\n"), "the configuration still has the user"))
}

func TestUsers(t *testing.T) { users(t, testkit.FlavorMariaDB) }

func TestMySQLUsers(t *testing.T) {
	fleet.Variant(t, "TestUsers")
	users(t, testkit.FlavorMySQL)
}

func users(t *testing.T, flavor string) {
	s, ctx := newUserSite(t, flavor, stage.Config{Servers: 2}), t.Context()
	proxy, away, primary := s.Proxies[0].MySQL(), s.Proxies[1], s.Servers[0]
	must(t, away.Stop(ctx))

	var passwords [3]string
	var adding sync.WaitGroup
	for i, name := range []string{"web", "web", "batch"} {
		adding.Go(func() { passwords[i] = s.password("user add " + name + " --database my_shop --replay") })
	}
	adding.Wait()
	first := passwords[0]
	must(t, expect(first == passwords[1] && first != passwords[2], "passwords of web, web and batch: %v", passwords))
	must(t, execAs(ctx, proxy, "web", first, "CREATE TABLE my_shop.t (id INT PRIMARY KEY)"))
	s.admits(proxy, "batch", passwords[2], true)
	state := func() string {
		position, err := primary.Position(ctx)
		must(t, err)
		return position + s.says(0, "", "", "config list -o json") + s.says(0, "", "", "secret list")
	}
	before := state()
	s.says(0, "password  "+first, "", "user add web --database my_shop")
	s.says(3, "belongs to the server or to zero", "", "user add zero_agent")
	s.says(3, "another password", "other", "user add web --password-stdin")
	must(t, expect(state() == before, "a second run or a refused one has changed something"))

	must(t, primary.Exec(ctx, "CREATE USER old IDENTIFIED BY 'it''s old'"))
	s.says(64, "--password-stdin", "", "user add old")
	s.says(3, "was not added", "wrong\n", "user add old --password-stdin")
	s.says(0, "existing account", "it's old\n", "user add old --password-stdin")
	s.says(3, "was not changed", "wrong\n", "user password old --existing --now --password-stdin")
	s.admits(proxy, "old", "it's old", true)
	s.removes(proxy, primary.Addr(), "old", "it's old")

	second := s.password("user password web")
	s.says(0, second, "", "user password web")
	s.admits(proxy, "web", first, true)
	s.admits(proxy, "web", second, true)
	s.says(0, "only the new password", "", "user password web --finish")
	s.says(0, "Nothing had to change", "", "user password web --finish")
	s.admits(proxy, "web", first, false)
	s.admits(primary.Addr(), "web", second, true)

	must(t, away.Start(ctx))
	s.awaitLogin(away, "web", second)
	s.says(0, "no account batch", "", "user remove batch --drop-account")
	left, err := primary.Value(ctx, "SELECT COUNT(*) FROM mysql.user WHERE User = 'batch'")
	must(t, errors.Join(err, expect(left == "0", "%s accounts of batch are left", left)))
	must(t, expect(!strings.Contains(s.says(0, "secret demo.user.web.", "", "user list"), "batch"), "the name of a dropped account is still refused"))
	must(t, s.Healthy(ctx))
	s.hides(first, second)
	s.readsBinlog(primary)

	ports, err := s.Fleet.FreePorts(1)
	must(t, err)
	spare, configured := fmt.Sprint("127.0.0.1:", ports[0]), s.says(0, "", "", "config show")
	s.says(4, "zeroctl switchover orders", "", "server remove agent1")
	s.says(0, "", "", "server add --observer "+spare)
	s.says(0, spare, "", "group show orders")
	s.says(0, "", "", "server remove "+spare)
	s.says(0, "", "", "group add billing --servers "+spare)
	s.says(0, "Nothing had to change", "", "group add billing --servers "+spare)
	s.says(64, "--group is missing", "", "user add other")
	s.says(64, "--yes is missing", "", "group remove billing")
	s.says(0, "", "", "group remove billing --yes")
	bare := strings.NewReplacer(" ", "", "[", "", "]", "", `"`, "").Replace
	must(t, expect(bare(s.says(0, "", "", "config show")) == bare(configured), "the edits have not cancelled out"))
}

// TestSecretsOutliveTheKeepers loses the only keeper that a proxy's and zeroctl's settings name, then the CA, and then every keeper's disk.
func TestSecretsOutliveTheKeepers(t *testing.T) {
	fleet.Variant(t, "TestUsers")
	s, ctx := newUserSite(t, "", stage.Config{Proxies: 1, Servers: 2}), t.Context()
	f, k1 := s.Fleet, s.Keepers[0]
	bin, err := f.BinDir(ctx)
	must(t, err)
	late, err := f.StartProxy(ctx, fleet.ProxyConfig{Name: "late", Cluster: stage.Cluster, Keepers: k1.Addr()})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(f.Dir(), "zeroctl.yaml"), []byte("keepers: "+k1.Addr()+"\n"), 0o600))
	withSettings := func(ctx context.Context) error {
		r, err := f.Run(ctx, bin+"/zeroctl", "user", "list", "--config", "zeroctl.yaml")
		return errors.Join(err, expect(r.Code == 0, "%s", r.Stderr))
	}
	await(t, func(ctx context.Context) error {
		own, _ := os.ReadFile(f.IdentityFile() + ".keepers")
		_, err := os.Stat(filepath.Join(late.Dir(), "data", "trust", "keepers.json"))
		return errors.Join(err, withSettings(ctx), expect(bytes.Count(own, []byte(",")) == 4, "zeroctl remembers %s", own))
	})
	must(t, errors.Join(late.Stop(ctx), k1.Stop(ctx), withSettings(ctx)))
	password := s.password("user add web --database shop")
	must(t, late.Start(ctx))
	s.awaitLogin(late, "web", password)
	must(t, k1.Start(ctx))
	must(t, s.Healthy(ctx))

	// A keeper that zeroctl only remembers is not missed after its removal.
	must(t, s.Keepers[2].Stop(ctx))
	s.says(0, "", "", "member remove "+s.Keepers[2].Name())
	status, err := f.Run(ctx, bin+"/zeroctl", "status", "--config", "zeroctl.yaml", "-o", "json")
	must(t, errors.Join(err, expect(strings.Contains(status.Stdout, stage.Group) && !strings.Contains(status.Stdout, "keeper-no-member"), "%s", status.Stdout)))

	s.says(0, "", "", "snapshot save before.snap")
	s.says(0, "", "", "trust rotate-ca")
	s.says(0, "", "", "snapshot save after.snap")
	s.says(0, password, "", "user add web")
	newest, err := filepath.Glob(filepath.Join(f.Dir(), "zerokeeper-*.join"))
	must(t, errors.Join(err, expect(len(newest) == 1, "join files: %v", newest)))
	former, err := f.FirstJoinFile(ctx, "zerokeeper")
	must(t, err)
	show := "secret show " + strings.Fields(strings.Split(s.says(0, "", "", "secret list"), "\n")[1])[0]

	restore := func(flags ...string) {
		for _, k := range s.Keepers {
			if k.Running() {
				must(t, k.Kill())
			}
			must(t, os.RemoveAll(filepath.Join(k.Dir(), "data")))
		}
		r, err := f.Run(ctx, bin+"/zerokeeper", append([]string{"restore", "--data", filepath.Join(k1.Dir(), "data"), "--name", k1.Name(), "--listen", k1.Addr()}, flags...)...)
		must(t, errors.Join(err, expect(r.Code == 0, "%s", r.Stderr)))
		must(t, k1.Start(ctx, "--join-file", newest[0]))
	}
	must(t, late.Stop(ctx))
	must(t, os.RemoveAll(filepath.Join(late.Dir(), "data", "fleet-secrets")))
	restore("--snapshot", "after.snap")
	must(t, late.Start(ctx))
	s.awaitLogin(late, "web", password)

	restore("--snapshot", "before.snap", "--forget-trust")
	s.says(4, "zeroctl secret recover", "", show)
	s.says(5, "secrets-unreadable", "", "status -o json")
	s.says(0, "2 secrets recovered", "", "secret recover "+former) // the other is the group's check key
	s.says(0, password, "", show)

	restore("--snapshot", "before.snap", "--forget-trust")
	name := strings.Fields(show)[2]
	s.says(5, "1 secret is still unreadable", "", "secret recover --name "+name+" "+filepath.Join(late.Dir(), "data", "fleet-secrets", name))
	s.says(4, "another value", "other", "secret recover --name "+name+" -")
	s.says(0, password, "", show)
}
