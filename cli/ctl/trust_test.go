package ctl

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// founder is an operator who has run "trust init".
type founder struct {
	run
	home, identity string
	ca             *trust.Authority
}

func found(t *testing.T) *founder {
	t.Helper()
	f := &founder{home: t.TempDir()}
	f.identity, f.env = filepath.Join(f.home, ".config/zero/identity.pem"), map[string]string{"HOME": f.home}
	f.do("trust", "init", "--dir", f.home, "--name", "first", "--fleet", "shop").is(t, ExitOK, "offline storage")
	join, err := trust.LoadJoin(filepath.Join(f.home, "zerokeeper.join"))
	if err != nil {
		t.Fatal(err)
	}
	f.ca = join.Authority()
	return f
}

// with gives the founder fake keepers. They count as having proved themselves, so zeroctl dials nobody.
func (f *founder) with(t *testing.T, handlers map[string]handler) *founder {
	t.Helper()
	if err := os.RemoveAll(f.identity + connection.UnusedSuffix); err != nil {
		t.Fatal(err)
	}
	f.fake = &fake{handlers: handlers}
	return f
}

// sign answers TrustIssue.
func (f *founder) sign(body []byte) (any, error) {
	var r api.IssueRequest
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	key, _, err := trust.ParseRequest(r.Request)
	if err != nil {
		return nil, err
	}
	der, err := f.ca.Sign(api.Identity{Role: r.Role, Name: r.Name, Prefixes: r.Prefixes}, key)
	return api.IssueAnswer{Certificate: der, Roster: f.ca.Roster(api.TrustClosed)}, err
}

// is requires an exit code, and words on one of the streams.
func (o outcome) is(t *testing.T, code int, words string) outcome {
	t.Helper()
	if o.code != code || !strings.Contains(o.out+o.err, words) {
		t.Fatalf("want exit %d and %q; got exit %d:\n%s%s", code, words, o.code, o.out, o.err)
	}
	return o
}

func TestTrustInitOverwritesNothing(t *testing.T) {
	f := found(t)
	joins, _ := filepath.Glob(filepath.Join(f.home, "*.join"))
	if len(joins) != 3 {
		t.Fatalf("the join files are %q", joins)
	}
	for _, path := range append(joins, f.identity) {
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}
	before := fileText(t, f.identity) + fileText(t, joins[0])
	other := t.TempDir()
	f.do("trust", "init", "--dir", other).is(t, ExitBadInput, f.identity)
	f.do("trust", "init", "--dir", f.home, "--identity", other+"/me.pem").is(t, ExitBadInput, "zerokeeper.join")
	f.do("trust", "init", "--dir", other, "--identity", other+"/me.pem", "--fleet", "Not a name").is(t, ExitBadInput, "lower case")
	run{}.do("trust", "init", "--dir", other).is(t, ExitUsage, "--identity")
	if left, _ := os.ReadDir(other); len(left) > 0 || before != fileText(t, f.identity)+fileText(t, joins[0]) {
		t.Errorf("a refused init has changed a file, or left %v", left)
	}
}

func TestTrustIssueKeepsTheKeyWithItsOwner(t *testing.T) {
	f := found(t)
	f.with(t, map[string]handler{api.TrustIssue: f.sign})
	path := filepath.Join(t.TempDir(), "new", "alice.pem")
	alice := run{env: map[string]string{"ZERO_IDENTITY": path}}
	certificate := func(role, name string) string {
		f.stdin = alice.do("trust", "request").is(t, ExitOK, "CERTIFICATE REQUEST").out
		return f.do("trust", "issue", role, name).is(t, ExitOK, role+" "+name).out
	}
	accept := func(input string, flags ...string) outcome {
		alice.stdin = input
		return alice.do(append([]string{"trust", "accept"}, flags...)...)
	}

	answer := certificate("viewer", "alice")
	if strings.Contains(f.stdin+answer, "PRIVATE") {
		t.Errorf("a key has left its host:\n%s%s", f.stdin, answer)
	}
	accept(answer[:len(answer)-40]).is(t, ExitBadInput, "no whole CERTIFICATE")
	accept("\xff\xfe"+strings.Join(strings.Split(answer, ""), "\x00")).is(t, ExitBadInput, "UTF-16")
	accept(f.stdin).is(t, ExitBadInput, "holds a CERTIFICATE REQUEST")
	accept("\ufeff  "+strings.ReplaceAll(answer, "\n", " \r\n  ")).is(t, ExitOK, "viewer alice of fleet shop")
	accept(answer).is(t, ExitBadInput, "no key waits")

	second := certificate("operator", "alice")
	accept(answer).is(t, ExitBadInput, "not for this program's key")
	accept(second).is(t, ExitBadInput, "--replace")
	accept(second, "--replace").is(t, ExitOK, "operator alice")
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
		t.Errorf("beside the identity are %v", left)
	}
	if _, err := trust.Load(path); err != nil {
		t.Error(err)
	}

	out := filepath.Join(f.home, "billing.pem")
	f.do("trust", "issue", "client", "billing", "--prefix", "a,b", "--out", out).is(t, ExitOK, "for sections a,b*")
	f.do("trust", "issue", "client", "other", "--out", out).is(t, ExitBadInput, "exists")
	f.with(t, map[string]handler{api.TrustIssue: refuse(api.Conflict, "taken")})
	f.do("trust", "issue", "client", "billing", "--out", out+"2").is(t, ExitRefused, "taken")
	if _, err := os.Stat(out + "2"); err == nil {
		t.Error("a refused issue has left its file")
	}
}

func TestTrustCommands(t *testing.T) {
	key := strings.Repeat("0123456789abcdef", 4)
	agent := api.Identity{Fleet: "shop", Role: api.RoleAgent, Name: "db1", Datasource: "10.0.0.21:3306", Key: key}
	obstacles := api.CloseObstacles{
		Unenrolled: []api.Identity{{Role: api.RoleProxy, Name: "p2", Cluster: "shop"}},
		Callers: []api.PlainCaller{
			{Protocol: api.PlainFrames, From: "10.0.0.32", Role: api.RoleOperator, Name: "root@ops2", Last: moment},
			{Protocol: api.PlainOp0, From: "10.0.5.7", IDs: []string{"host-1", "it's"}, More: true, Last: moment},
			{Protocol: api.PlainZabbix, From: "10.0.6.1", Last: moment},
		},
		Silent: []string{"k3"}, Proposed: []api.PlainSections{{From: "10.0.5.7/32", Prefixes: []string{"host-", "it's"}}},
	}
	rule := api.PlainRule{Sections: []api.PlainSections{{From: "10.0.5.0/24"}}, Zabbix: true}
	f := found(t).with(t, map[string]handler{
		api.TrustStatus: say(api.TrustStatusAnswer{
			TrustSummary: api.TrustSummary{Mode: api.TrustMixed, Fleet: "shop", Version: 7}, Authorities: []string{key}, Obstacles: obstacles,
			Identities: []api.Enrolment{
				{Identity: agent, Since: moment, By: "first", Rotated: moment, Current: "fedcba9876543210"},
				{Identity: api.Identity{Role: api.RoleOperator, Name: "alice", Key: key}, Since: moment, RetiredCA: true},
				{Identity: api.Identity{Role: api.RoleOperator, Name: "first", Key: key}, Since: moment, Expires: moment.Add(trust.Lifetime)},
				{Identity: api.Identity{Role: api.RoleViewer, Name: "wall", Key: key}, Since: moment, Expires: moment},
				{Identity: api.Identity{Role: api.RoleClient, Name: "billing", Prefixes: []string{"a", "b"}, Key: key}, Since: moment, Revoked: moment},
			},
			Tokens:  []api.PendingToken{{Role: api.RoleProxy, Expires: moment.Add(time.Hour)}},
			Keepers: []api.KeeperTrust{{Name: "k1", Identity: &api.Identity{Key: key}, Authority: key, Signs: true, Holds: 7}, {Name: "k3", Error: "no answer"}},
			Problem: "the keepers have different CAs (k1: fleet shop; k2: fleet test)",
		}),
		api.TrustToken: say(api.TokenAnswer{Token: "the-token", Expires: moment.Add(time.Hour)}),
		api.TrustRevoke: func(body []byte) (any, error) {
			if strings.Contains(string(body), "alice") {
				alice := api.Identity{Role: api.RoleOperator, Name: "alice", Key: key}
				token := api.PendingToken{Role: api.RoleProxy, Name: "p9", Expires: moment}
				return api.RevokeAnswer{Revoked: []api.Identity{alice}, Issued: []api.Identity{agent}, IssuedTokens: []api.PendingToken{token}}, nil
			}
			return api.RevokeAnswer{Revoked: []api.Identity{agent}, Tokens: 1}, nil
		},
		api.TrustClose: func(body []byte) (any, error) {
			if strings.Contains(string(body), "force") {
				return api.ModeAnswer{TrustSummary: api.TrustSummary{Mode: api.TrustClosed}, Plain: rule, Behind: []string{"agent db3"}}, nil
			}
			data, _ := json.Marshal(obstacles)
			return nil, &api.Error{Code: api.Conflict, Msg: "closing would lock callers out", Data: string(data)}
		},
		api.TrustReopen: say(api.ModeAnswer{TrustSummary: api.TrustSummary{Mode: api.TrustMixed}}),
		api.TrustAllow:  say(api.ModeAnswer{TrustSummary: api.TrustSummary{Mode: api.TrustClosed}, Plain: rule}),
	})
	var page strings.Builder
	for _, line := range []string{
		"status", "list", "list --all", "token proxy p3 --node --valid 1h", "token agent db4 -o json", "revoke agent db1", "withdraw proxy",
		"revoke agent db1 --key 0123456789ab", "revoke agent db2 --key 0123456789ab", "revoke operator alice",
		"close", "close -o json", "close --force --keep zabbix --op0 10.0.5.0/24 --op0 10.0.6.7=a,b", "reopen", "allow --drop zabbix --drop 10.0.6.7",
		"token operator alice", "issue proxy p3", "issue viewer wall --prefix a", "close --op0 10.0.5.7/24", "close --op0 10.0.5.7=", "close --keep op0",
		"reopen --to closed", "withdraw keeper", "allow", "close --identity none",
	} {
		f.fake.calls = nil
		got := f.do(strings.Fields("trust " + line)...)
		fmt.Fprintf(&page, "$ zeroctl trust %s\n", line)
		for _, c := range f.fake.calls {
			fmt.Fprintf(&page, "> %s %s\n", c.Name, c.Body)
		}
		said, _, _ := strings.Cut(got.err, "want: zeroctl")
		fmt.Fprintf(&page, "%s%sexit %d\n\n", got.out, said, got.code)
	}
	golden(t, "table/trust.txt", page.String())
}

func TestARevocationSaysWhetherItLasts(t *testing.T) {
	bob := []api.Identity{{Role: api.RoleOperator, Name: "bob"}}
	f := found(t).with(t, map[string]handler{api.TrustRevoke: say(api.RevokeAnswer{Revoked: bob, Renewable: true})})
	f.do("trust", "revoke", "operator", "bob").is(t, ExitOK, "again with --bar")
	f.do("trust", "revoke", "operator", "bob", "--bar").is(t, ExitRefused, "too old")
	f.with(t, map[string]handler{api.TrustRevoke: say(api.RevokeAnswer{Revoked: bob, Barred: true}), api.TrustStatus: say(api.TrustStatusAnswer{Barred: bob})})
	f.do("trust", "revoke", "operator", "bob", "--bar").is(t, ExitOK, "trust unbar")
	f.do("trust", "list").is(t, ExitOK, "BARRED")
}

func TestRenewIfDueRewritesTheFileOnlyThen(t *testing.T) {
	f := found(t)
	keeper, err := f.ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"})
	if err != nil {
		t.Fatal(err)
	}
	var until time.Time
	f.with(t, map[string]handler{api.TrustRenew: func(body []byte) (any, error) {
		var r api.RenewRequest
		if err := json.Unmarshal(body, &r); err != nil {
			return nil, err
		}
		id, err := trust.IdentityOf(r.Certificates[0])
		if err != nil {
			return nil, err
		}
		proof, err := keeper.Verify(id, r)
		if err != nil {
			return nil, err
		}
		return keeper.Answer(proof, until)
	}})
	for _, step := range []struct {
		days   int
		renews bool
	}{{100, false}, {200, true}, {300, false}, {400, true}} {
		now, before := time.Now().AddDate(0, 0, step.days), fileText(t, f.identity)
		until = now.Add(trust.Lifetime)
		var out strings.Builder
		streams := Streams{Out: &out, Err: &out, LookupEnv: func(name string) (string, bool) { value, ok := f.env[name]; return value, ok }}
		deps := Dependencies{Now: func() time.Time { return now }, Connect: func(Connection) (Keepers, error) { return f.fake, nil }}
		code := Main(t.Context(), []string{"trust", "renew", "--if-due"}, streams, deps)
		if renewed := fileText(t, f.identity) != before; code != ExitOK || renewed != step.renews || renewed != (out.Len() > 0) {
			t.Errorf("after %d days: exit %d, renewed %t: %s", step.days, code, renewed, &out)
		}
	}
}
