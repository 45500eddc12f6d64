package view

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Each letter is a host. The first server is the primary.
func TestHostsWhoseLossStopsWrites(t *testing.T) {
	for _, c := range []struct {
		keepers, proxies, servers, down string
		failsafe                        bool
		want                            string
	}{
		{"abc", "ab", "ab", "", false, ""},
		{"abc", "c", "ab", "", false, "c"},
		{"abc", "cc", "ab", "", false, "c"},
		{"aab", "ab", "ab", "", true, "a"},
		{"ab", "ab", "ab", "", true, "ab"},
		{"abc", "ab", "ab", "c", false, "ab"},
		{"c", "ab", "ab", "", false, "c"},
		{"c", "ab", "ab", "", true, ""},
		{"abc", "ab", "aab", "", false, "a"},
		{"abc", "ab", "abb", "", false, "b"},
		{"abc", "ab", "abbc", "", false, ""},
	} {
		var fleet api.ClusterViewAnswer
		g := api.Group{Primary: "a:1", Failsafe: c.failsafe, Protections: []api.Protection{{}}}
		for _, host := range c.keepers {
			fleet.Members = append(fleet.Members, api.Member{Name: string(host), Address: string(host) + ":2", Voter: true})
		}
		for _, host := range c.proxies {
			fleet.Proxies = append(fleet.Proxies, api.Proxy{ID: string(host), Address: "[::]:3", Status: api.StatusUp, Connected: true})
		}
		for _, host := range c.servers {
			g.Datasources = append(g.Datasources, api.GroupMember{Address: string(host) + ":1", Replica: api.ReplicaMember, Agent: api.StatusUp})
		}
		got := ""
		for _, loss := range SingleLosses(g, &fleet, []api.Finding{finding.KeeperUnreachable.About(c.down, "down")}) {
			got += loss.Name
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
