//go:build linux && !portable

package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestAdoptResumesOnlyARebuiltSite(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		line      string
		suspended bool
		code      int
		says      string
		changes   string
	}{
		{"orders --yes --storage DIR", false, ExitOK, "now belongs to this cluster", ""},
		{"orders --storage DIR", true, ExitOK, "rehearsal", ""},
		{"ordres --yes --storage DIR", true, ExitFailed, "no host group", ""},
		{"orders --yes --storage DIR", true, ExitOK, "receivers are resumed", "AccountChange SecretDelete FleetResume"},
		{"orders --yes --storage DIR/unmounted", true, ExitBadInput, "but not the archive", "AccountChange SecretDelete FleetResume"},
	} {
		p := siteKeepers(api.Site{SiteRole: api.SiteRole{Role: api.SiteMain}})
		p.nodes[DefaultKeeper] = say(api.NodeStatusAnswer{ClusterID: "new"})
		p.handlers[api.FleetResume] = say(struct{}{})
		p.handlers[api.ClusterView] = say(api.ClusterViewAnswer{
			ClusterID: "new", Trust: &api.TrustSummary{Version: 1}, Groups: []api.Group{{Name: "orders", Cluster: "prod", Suspended: test.suspended}},
		})
		got := p.run("backup adopt " + strings.Replace(test.line, "DIR", t.TempDir(), 1))
		var changes []string
		for _, c := range p.calls {
			if c.Write {
				changes = append(changes, c.Name)
			}
		}
		if got.code != test.code || !strings.Contains(got.out+got.err, test.says) || strings.Join(changes, " ") != test.changes {
			t.Errorf("%+v: got %+v with %v", test, got, changes)
		}
	}
}
