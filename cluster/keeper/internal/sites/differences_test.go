package sites

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/site"
)

func TestDifferences(t *testing.T) {
	web := func(keys site.Keys) []entry { return []entry{{Entry: site.Entry{Names: []string{"web"}, Keys: keys}}} }
	mapped := web(nil)
	mapped[0].Mapped = true
	for _, test := range []struct {
		here, main clients
		want       string
	}{
		{clients{Settings: map[string]string{"sql_mode": ""}}, clients{Settings: map[string]string{"sql_mode": "ANSI"}}, `sql_mode is "" here and "ANSI"`},
		{clients{Settings: map[string]string{"max_allowed_packet": "64"}}, clients{Settings: map[string]string{"max_allowed_packet": "16"}}, ""},
		{clients{Unlisted: true}, clients{Users: web(nil)}, ""},
		{clients{Unlisted: true}, clients{Users: web(site.Keys{"of_a_newer_release": "true"})}, ""},
		{clients{Unlisted: true, shared: true}, clients{Users: web(nil)}, "web (host_group)"},
		{clients{Unlisted: true}, clients{Users: mapped}, "backend_user"},
		{clients{Unlisted: true, foreign: map[string]bool{"web": true}}, clients{Users: web(nil)}, "another host group"},
		{clients{}, clients{Users: web(nil)}, "with a password"},
		{clients{}, clients{Unlisted: true}, "server_accounts"},
		{clients{Users: web(site.Keys{"replay": "true"})}, clients{Users: web(nil)}, "web (no replay)"},
		{clients{Users: web(site.Keys{"replay": "true"})}, clients{}, ""},
	} {
		got := strings.Join(test.here.differences(test.main, false).Lines(), "; ")
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%q, want %q", got, test.want)
		}
	}
}
