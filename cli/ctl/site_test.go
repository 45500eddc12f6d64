package ctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// siteKeepers show these states of the group in turn, and then stay with the last. The zero state is an election.
func siteKeepers(states ...api.Site) *publishing {
	p := newPublishing()
	p.handlers[api.GroupList] = func([]byte) (any, error) {
		s := states[0]
		if len(states) > 1 {
			states = states[1:]
		}
		if s.Role == "" {
			return nil, api.Errorf(api.NoLeader, "an election runs")
		}
		return api.GroupListAnswer{Groups: []api.Group{{Name: "orders", Cluster: "prod", Site: &s}}}, nil
	}
	for _, name := range []string{api.SiteFollow, api.SitePromote, api.SiteForget} {
		p.handlers[name] = say(site.Plan{Steps: []string{"The keepers' step."}, Warnings: []string{"Their warning."}})
	}
	for _, name := range []string{api.SecretCreate, api.SecretGet, api.SecretDelete, api.AccountChange} {
		p.handlers[name] = say(api.Secret{Value: "generated"})
	}
	p.handlers[api.SiteInvite] = say(site.Invitation{Keeper: "10.0.1.1:7001", Token: "TOKEN"})
	p.handlers[api.RewindShow] = say(api.Rewind{ID: "r1", Error: "the disk is full"})
	return p
}

func TestSiteCommands(t *testing.T) {
	t.Parallel()
	alone := api.Site{SiteRole: api.SiteRole{Role: api.SiteMain}}
	standby := api.Site{SiteRole: api.SiteRole{Role: api.SiteStandby}, Keepers: []string{"far:7001"}, OtherRole: api.SiteMain, Receiving: true, LagMS: new(int64(120))}
	main, moving, failed, copying := standby, standby, standby, standby
	main.Role, main.OtherRole = api.SiteMain, api.SiteStandby
	moving.Moving, failed.MoveError, copying.Copying = "the other site stops", "a transaction stayed open", "r1"
	for _, test := range []struct {
		line    string
		states  []api.Site
		code    int
		says    string
		changes string
	}{
		{"site invite orders", []api.Site{alone}, ExitOK, "zeroctl site follow orders 10.0.1.1:7001 TOKEN", "SecretCreate AccountChange ConfigPush SiteInvite"},
		{"site invite orders", []api.Site{standby}, ExitRefused, "only a main site", ""},
		{"site invite orders --proxies-at far", []api.Site{alone}, ExitUsage, "--proxies-at", ""},
		{"site follow orders far:7001 TOKEN", []api.Site{alone}, ExitUsage, "Their warning.", ""},
		{"site follow orders far:7001 TOKEN --yes", []api.Site{alone, {}, standby}, ExitOK, "the last 120 ms", "SiteFollow ConfigPush"},
		{"site follow orders far:7001 TOKEN --yes", []api.Site{alone, copying}, ExitFailed, "the disk is full", "SiteFollow"},
		{"site follow orders --keepers-at lb:7001 --yes", []api.Site{main}, ExitOK, "main site", "SiteFollow"},
		{"site follow orders old:3306 --yes", []api.Site{alone}, ExitUsage, "--user", ""},
		{"site follow orders old:3306 --user u --password-file - --yes", []api.Site{alone}, ExitBadInput, "one line", ""},
		{"site follow orders --storage /b --yes", []api.Site{alone}, ExitUsage, "--copy backup", ""},
		{"site promote orders --yes -o json", []api.Site{standby, moving, {}, main}, ExitOK, `"role": "main"`, "ConfigPush SitePromote"},
		{"site promote orders --yes --source-lost", []api.Site{standby, main}, ExitOK, "takes the writes", "SitePromote ConfigPush"},
		{"site promote orders --yes", []api.Site{moving, failed}, ExitFailed, "a transaction stayed open", "SitePromote"},
		{"site promote orders --yes --wait 1ms", []api.Site{moving}, ExitFailed, "the keepers go on", "SitePromote"},
		{"site forget orders --yes", []api.Site{main, alone}, ExitOK, "without a standby", "SiteForget AccountChange SecretDelete"},
		{"site forget orders --yes", []api.Site{main}, ExitOK, "main site", "SiteForget"},
		{"group show orders", []api.Site{main}, ExitOK, "possible loss with this site: the last 120 ms", ""},
		{"user add new --group orders", []api.Site{standby}, ExitRefused, "--existing", ""},
		{"user password app", []api.Site{standby}, ExitRefused, "--existing", ""},
		{"user remove app --drop-account", []api.Site{standby}, ExitRefused, "--drop-account", ""},
		{"user remove zero_site_orders", []api.Site{main}, ExitBadInput, "site forget", ""},
	} {
		p := siteKeepers(test.states...)
		got := p.run(test.line)
		var changes []string
		for _, c := range p.calls {
			plans := strings.HasPrefix(c.Name, "Site") && c.Name != api.SiteInvite && !strings.Contains(c.Body, `"apply":true`)
			if c.Write && !plans {
				changes = append(changes, c.Name)
			}
		}
		if got.code != test.code || !strings.Contains(got.out+got.err, test.says) || strings.Join(changes, " ") != test.changes {
			t.Errorf("%s: %+v with %v; want exit %d, %q and [%s]", test.line, got, changes, test.code, test.says, test.changes)
		}
	}
}

func TestSiteFollowShowsCopyNotes(t *testing.T) {
	t.Parallel()
	standby := api.Site{SiteRole: api.SiteRole{Role: api.SiteStandby}, Receiving: true}
	copying := standby
	copying.Copying = "r1"
	p := siteKeepers(api.Site{SiteRole: api.SiteRole{Role: api.SiteMain}}, copying, standby)
	p.handlers[api.RewindShow] = say(api.Rewind{ID: "r1", Committed: true, Notes: "the copy lacks mysql.tidy"})
	if got := p.run("site follow orders far:7001 TOKEN --yes"); got.code != ExitOK || !strings.Contains(got.err, "mysql.tidy") {
		t.Errorf("%+v", got)
	}
}

func TestSiteUserComesAndGoes(t *testing.T) {
	t.Parallel()
	p := siteKeepers(api.Site{SiteRole: api.SiteRole{Role: api.SiteMain}})
	got := fmt.Sprint(p.run("site invite orders"), p.run("site invite orders"))
	if live := p.versions[0].Content; len(p.versions) != 2 || !strings.Contains(live, "require_tls: true") || !strings.Contains(live, "read_binlog: true") {
		t.Fatalf("%s\n%d versions, the last:\n%s", got, len(p.versions), live)
	}
	if got := p.run("site forget orders --yes"); p.versions[0].Content != validConfig {
		t.Errorf("%+v leaves:\n%s", got, p.versions[0].Content)
	}
}

func TestEachGroupHasItsSiteUser(t *testing.T) {
	t.Parallel()
	p := siteKeepers()
	p.run("group add billing --servers 10.0.2.1:3306")
	for _, step := range [][2]string{{"invite", "orders"}, {"invite", "billing"}, {"forget --yes", "orders"}} {
		p.handlers[api.GroupList] = say(api.GroupListAnswer{Groups: []api.Group{{Name: step[1], Cluster: "prod"}}})
		if got := p.run("site " + step[0] + " " + step[1]); got.code != ExitOK {
			t.Fatalf("%s: %+v", step, got)
		}
	}
	if live := p.versions[0].Content; !strings.Contains(live, "zero_site_billing") || strings.Contains(live, "zero_site_orders") {
		t.Error(live)
	}
}
