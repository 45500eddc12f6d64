package console

import (
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

const toSecond = "move?group=orders&to=10.1.0.2:3306"

func (b *bench) wrote(want ...written) {
	b.Helper()
	if !reflect.DeepEqual(b.writes, want) {
		b.Errorf("the keepers got %+v, want %+v", b.writes, want)
	}
}

// TestActions: each page shows its command, changes nothing, and its form sends the request once.
func TestActions(t *testing.T) {
	for _, test := range []struct {
		page, command, request string
		body                   any
	}{
		{toSecond, "switch start --group orders --from 10.1.0.1:3306 --to 10.1.0.2:3306 --reason TEXT", api.SwitchStart,
			api.SwitchStartRequest{HostGroup: "orders", FromIndex: new(0), ToIndex: 1, Reason: "why"}},
		{toSecond + "&accept=1", "--to 10.1.0.2:3306 --accept-differences", api.SwitchStart,
			api.SwitchStartRequest{HostGroup: "orders", FromIndex: new(0), ToIndex: 1, Reason: "why", AcceptDifferences: true}},
		{"move?group=orders&kind=failover", "switch start --group orders --from 10.1.0.1:3306 --failover", api.SwitchStart,
			api.SwitchStartRequest{HostGroup: "orders", FromIndex: new(0), ToIndex: api.AnyIndex, Reason: "why", Kind: api.KindFailover}},
		{"act?do=abort&id=users-1", "switch abort users-1", api.SwitchAbort, api.SwitchRef{ID: "users-1", Reason: "why"}},
		{"act?do=ack&id=orders-1", "switch ack orders-1", api.SwitchAck, api.SwitchRef{ID: "orders-1", Reason: "why"}},
		{"act?do=maintenance&group=orders&to=on", "group maintenance orders on", api.GroupMaintenance,
			api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "why"}},
		{handsOff + "&to=on&for=8h", "group hands-off orders 10.1.0.2:3306 on --for 8h --reason TEXT", api.GroupHandsOff,
			api.GroupHandsOffRequest{HostGroup: "orders", Address: "10.1.0.2:3306", On: true, Reason: "why", ForMS: 8 * 3600_000}},
		{"act?do=brake&to=on", "zeroctl brake on", api.BrakeSet, api.BrakeRequest{On: true, Reason: "why"}},
		{"act?do=kill&cluster=prod&proxy=p1&id=1893452811&only=query", "proxy sessions kill 1893452811 --cluster prod --proxy p1 --query", api.ProxySessionKill,
			api.ProxySessionKillRequest{Proxy: "prod/p1", ID: 1893452811, User: "reports", Query: true, Reason: "why"}},
		{"act?do=backup&group=orders", "backup create orders", api.BackupCreate, api.BackupCreateRequest{HostGroup: "orders"}},
		{"act?do=cancel-clone&address=10.1.0.3:3306", "clone cancel 10.1.0.3:3306", api.CloneCancel, api.CloneCancelRequest{Address: "10.1.0.3:3306"}},
		{"act?do=rollback&cluster=prod&version=2.0.0", "config rollback 2.0.0 --cluster prod", api.ConfigRollback,
			api.ConfigRollbackRequest{Cluster: "prod", ConfigID: "2.0.0", Comment: "why", Expect: "3.0.0", WaitMS: 10000}},
	} {
		b := asOperator(t, newFake(2))
		form := b.get(test.page).says(test.command).form("why")
		b.wrote()
		var clicks sync.WaitGroup
		places := make([]string, 8)
		for i := range places {
			clicks.Go(func() { places[i] = b.post("act", form).Header().Get("Location") })
		}
		clicks.Wait()
		b.wrote(written{"anna", test.request, test.body})
		for _, place := range places {
			if place == "" || place != places[0] {
				t.Errorf("%s: the clicks lead to %q", test.page, places)
			}
		}
	}
}

func TestOutdatedPageChangesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		page   string
		change func(*fake)
	}{
		"the primary has moved":       {toSecond, func(f *fake) { f.move(2) }},
		"it has moved away and back":  {toSecond, func(f *fake) { f.move(1); f.move(0) }},
		"a failover after a failover": {"move?group=orders&kind=failover", func(f *fake) { f.move(1) }},
		"a push has reordered servers": {toSecond, func(f *fake) {
			d := f.view.Groups[0].Datasources
			d[1].Address, d[2].Address = d[2].Address, d[1].Address
		}},
		"somebody's later maintenance":  {"act?do=maintenance&group=billing&to=off", func(f *fake) { f.view.Groups[1].Maintenance.Since = time.Unix(1, 0) }},
		"another version has gone live": {"act?do=rollback&version=2.0.0", func(f *fake) { f.configs[0].ConfigID = "4.0.0" }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(2)
			f.view.Groups[1].Maintenance = &api.Hold{By: "anna"}
			b := asOperator(t, f)
			form := b.get(test.page).form("why")
			test.change(f)
			b.post("act", form).is(http.StatusConflict).says("Nothing was changed", "outdated")
			b.wrote()
		})
	}
}

func TestRefusals(t *testing.T) {
	b := asOperator(t, newFake(2))
	b.post("act", b.get(toSecond).form(" ")).is(http.StatusBadRequest).says("reason is empty")
	b.post("act", b.get(toSecond).form(strings.Repeat("x", maxReason+1))).is(http.StatusBadRequest)
	b.post("act", b.get(toSecond).form(strings.Repeat("x", maxBody))).is(http.StatusBadRequest)
	b.get("act?do=switch&group=orders&kind=failover").is(http.StatusBadRequest)
	b.wrote()

	b.refuse = api.Errorf(api.TooFrequent, "the cooldown has 9 s left")
	b.post("act", b.get(toSecond).form("why")).is(http.StatusConflict).says("Nothing was changed", "cooldown has 9 s left")
	b.refuse = api.ErrOutcomeUnknown
	b.post("act", b.get(toSecond).form("why")).says("The outcome is unknown", "!Nothing was changed")

	b.with(b.spoil)
	b.get(toSecond).says("The keepers would refuse.", "safe_lag is 10 s", "Accept the differences", "!Switch now")
}

func TestPush(t *testing.T) {
	b := asOperator(t, newFake(1))
	preview := func(content string) reply {
		form := b.get("edit").says("name: reports").form("")
		form.Set("content", strings.ReplaceAll(content, "\n", "\r\n"))
		return b.post("act", form)
	}
	preview(liveConfig).says("equals the live version")
	preview(liveConfig+"nonsense: 1\n").says("cannot be published", "line 15", "nonsense: 1")
	preview(strings.Replace(liveConfig, "10.1.0.1:3306,", "", 1)).says("cannot be published", "switch to another server first")
	preview(strings.Replace(liveConfig, "prod", "test", 1)).says("cannot be published", "this cluster is prod")

	next := strings.Replace(firstConfig, "10.1.0.3", "10.1.0.4", 1)
	form := preview(next).says("Removes user reports", "Adds server 10.1.0.4:3306", "Takes db3 out", "- - name: reports", "--expect 3.0.0").form("why")
	form.Set("revise", "1")
	b.post("act", form).says("Edit the configuration", "10.1.0.4:3306", "!name: reports")
	form.Del("revise")
	b.wrote()
	b.get(b.post("act", form).is(http.StatusSeeOther).Header().Get("Location")).says("Version 4.0.0 is live. 1 proxy has applied it.")
	b.wrote(written{"anna", api.ConfigPush, api.ConfigPushRequest{Content: next, Comment: "why", Expect: "3.0.0", WaitMS: 10000}})

	b.pushed.RolledBack, b.pushed.Proxies = "5.0.0", []api.ProxyAck{{ID: "p1", Error: "no password"}}
	b.post("act", preview(next).form("")).says("Version 4.0.0 was refused", "p1 did not apply it: no password", "!Nothing was changed")

	form = preview(next).form("")
	b.configs[0].ConfigID, b.writes = "5.0.0", nil
	b.post("act", form).is(http.StatusConflict).says("has published 5.0.0 since")
	b.wrote()
}

func TestPreviewWordsChangedRules(t *testing.T) {
	parse := func(rules, ownRules string) *conf.Config {
		text := "basic: {config_name: prod, user: probe, password: '${env:P}'}\nswitch: {" + rules + "}\nhost_groups:\n"
		for i := range 7 {
			text += fmt.Sprintf("  - {name: g%d, write: '10.1.%[1]d.1:3306,10.1.%[1]d.2:3306'%s}\n", i, ownRules)
			ownRules = ""
		}
		c, err := conf.Parse([]byte(text+"users:\n  - {name: app, password: '${env:P}', host_group: g0}\n"), conf.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	was := parse("auto_failover: true", "")
	for want, next := range map[string]*conf.Config{
		"":                                    parse("auto_failover: true, frequency: 9s", ""),
		"turns automatic failover off for g0": parse("auto_failover: true", ", enable_switch: false"),
		"turns automatic failover off for g0, g1, g2, g3, g4 and 2 more groups":                                parse("auto_failover: false", ""),
		"lets a failover lose acknowledged writes (policy available) for g0, g1, g2, g3, g4 and 2 more groups": parse("auto_failover: true, policy: available", ""),
	} {
		if got := strings.Join(ruleChanges(was, next), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyOperatorsAct(t *testing.T) {
	b := asOperator(t, newFake(2))
	form := b.get(toSecond).form("why")
	b.post("act", form, "Sec-Fetch-Site", "cross-site").is(http.StatusForbidden)
	b.post("act", form, "Sec-Fetch-Site", "same-site").is(http.StatusForbidden)
	b.post("act", form, "Origin", "http://127.0.0.1:8080").is(http.StatusForbidden)
	b.post("act", form, "Host", "other.example").is(http.StatusMisdirectedRequest)
	b.post("logout", nil).is(http.StatusSeeOther)
	b.post("act", form).is(http.StatusSeeOther) // to the login
	b.post("act", form, "Authorization", "Bearer "+operatorToken).is(http.StatusSeeOther)
	b.logIn(viewerToken)
	b.get(toSecond).says("zeroctl switch start", "!Switch now")
	b.post("act", form).is(http.StatusForbidden)
	b.wrote()
	newBench(t, b.fake).post("act", form).is(http.StatusForbidden)
	b.wrote()
}

func TestLogin(t *testing.T) {
	b := newBench(t, newFake(6), withLogins)
	for _, target := range append(pages(""), "pulse") {
		if to := b.get(target).is(http.StatusSeeOther).Header().Get("Location"); !strings.HasPrefix(to, "login") {
			t.Errorf("%s leads to %q", target, to)
		}
	}
	b.get("api/v1/fleet").is(http.StatusUnauthorized)
	b.get("api/v1/fleet", "Authorization", "Bearer wrong").is(http.StatusUnauthorized)
	b.get("api/v1/fleet", "Authorization", "Bearer "+viewerToken).is(http.StatusOK)
	b.get("login").is(http.StatusOK).says("!healthy")
	b.post("login", url.Values{"token": {""}}).is(http.StatusForbidden)
	for next, want := range map[string]string{
		"group?name=orders": "group?name=orders", "": home, "//other.example": home, "https://other.example/": home, `/\other.example`: home,
	} {
		r := b.post("login", url.Values{"token": {operatorToken}, "next": {next}})
		if c := r.Result().Cookies()[0]; r.Header().Get("Location") != want || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode {
			t.Errorf("with next=%q the login answers %v", next, r.Header())
		}
	}
	b.logIn(operatorToken)
	b.get(home).says("anna operator")
	b.pass(sessionLife)
	if b.get(home, "HX-Request", "true").Header().Get("HX-Refresh") == "" {
		t.Error("an open page outlives its session")
	}
	for range 2 * maxSessions {
		b.logIn(operatorToken)
	}
	if n := len(b.console.sessions.open); n != maxSessions {
		t.Errorf("one person has %d sessions", n)
	}
}

func TestHostAndPrefix(t *testing.T) {
	b := newBench(t, newFake(1), func(_ *fake, cfg *Config) {
		cfg.URL = &url.URL{Scheme: "https", Host: "ops.example.com", Path: "/tools/zero/"}
	})
	for host, want := range map[string]int{
		"ops.example.com": 200, "OPS.example.com:8443": 200, "localhost:9000": 200, "[::1]:7400": 200,
		"other.example": 421, "ops.example.com.other.example": 421, "localhost.other.example": 421, "10.0.0.1:7400": 421, "": 421,
	} {
		if got := b.get("api/v1/fleet", "Host", host).Code; got != want {
			t.Errorf("Host %q has status %d, want %d", host, got, want)
		}
	}
	for _, path := range []string{"tools/zero/", "tools/zero/group?name=orders", "tools/zero/static/console.js", "tools/zero/api/v1/fleet", "group?name=orders"} {
		b.get(path).is(http.StatusOK)
	}
	if to := b.get("tools/zero").Header().Get("Location"); to != "/tools/zero/" {
		t.Errorf("the bare prefix leads to %q", to)
	}
}

func TestPushConfirmsTheRetentionThatItShows(t *testing.T) {
	b := asOperator(t, newFake(1))
	next := strings.Replace(liveConfig, "    write:", "    backup: {storage: /b, retention: 30s}\n    write:", 1)
	form := b.get("edit").form("")
	form.Set("content", strings.Replace(next, "30s}", "30}", 1))
	b.post("act", form).says("30 has no unit", "write 30d")
	form.Set("content", next)
	b.post("act", b.post("act", form).says("to 30 seconds").form("why")).is(http.StatusSeeOther)
	b.wrote(written{"anna", api.ConfigPush, api.ConfigPushRequest{Content: next, Comment: "why", Expect: "3.0.0", WaitMS: 10000, ConfirmRetention: "orders"}})
}
