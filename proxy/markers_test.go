package proxy

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/markers"
)

func TestMarkerFindings(t *testing.T) {
	updates := func(on string) attempt { return attempt{grants: mysql.Grants{{Privilege: "UPDATE", On: on}: true}} }
	revoked := updates("*.*")
	revoked.grants[mysql.Grant{Privilege: "REVOKE UPDATE", On: "`zero_markers`.*"}] = true
	for _, test := range []struct {
		web  attempt
		want string
	}{
		{attempt{replay: true}, ""},
		{attempt{replay: true, markers: markers.Missing}, "replay-unprepared"},
		{attempt{replay: true, markers: markers.Full}, "replay-unprepared"},
		{updates("`shop`.*"), ""},
		{updates("`zero\\%`.*"), ""},
		{updates("`zero_markers`.`u_web`"), ""},
		{revoked, ""},
		{updates("`zero_markers`.`u_app`"), "markers-exposed"},
		{updates("`zero\\_%`.*"), "markers-exposed"},
		{updates("*.*"), "markers-exposed"},
	} {
		got := ""
		for _, f := range markerFindings("c", "orders", addrA, map[userLogin]attempt{
			{address: addrA, name: "app", user: "app"}: {replay: true},
			{address: addrB, name: "app", user: "app"}: {replay: true, markers: markers.Missing}, // a replica that lags
			{address: addrA, name: "web", user: "web"}: test.web,

			{address: addrA, name: "zero_site_orders", user: "zero_site_orders"}: updates("*.*"),
		}) {
			got += f.Kind
			if !strings.Contains(f.Text, "user web") {
				t.Errorf("the finding names another user: %s", f.Text)
			}
		}
		if got != test.want {
			t.Errorf("%+v gives %q, want %q", test.web, got, test.want)
		}
	}
}
