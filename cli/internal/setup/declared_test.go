package setup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
)

// podKeepers answer with a fixed status, and store one configuration.
type podKeepers struct {
	Keepers
	api.ClusterViewAnswer
	text string
}

func (k *podKeepers) Read(ctx context.Context, name string, in, out any) error {
	return k.Write(ctx, name, in, out)
}

func (k *podKeepers) Write(_ context.Context, _ string, in, out any) error {
	switch out := out.(type) {
	case *api.ClusterViewAnswer:
		*out = k.ClusterViewAnswer
	case *api.ConfigShowAnswer:
		out.Content = k.text
	case *api.ConfigPushAnswer:
		k.text = in.(api.ConfigPushRequest).Content
	case *api.Secret:
		*out = in.(api.Secret)
	}
	return nil
}

// servers lists the configured hosts, as in "abc".
func (k *podKeepers) servers() (hosts string) {
	if c, err := conf.Parse([]byte(k.text), conf.Options{Dev: true}); err == nil {
		for _, server := range c.HostGroups[0].Write {
			hosts += server.Address[:1]
		}
	}
	return hosts
}

func (k *podKeepers) declare(t *testing.T, hosts string) Declared {
	d := Declared{Group: confedit.Group{Name: "db", Flavor: api.FlavorMariaDB}, Cluster: "main", Keepers: k, Say: t.Logf}
	for _, host := range hosts {
		d.Servers = append(d.Servers, string(host)+":3306")
	}
	return d
}

// threePods has the servers a, b and c. If they are grouped, a is the primary.
func threePods(t *testing.T, grouped bool) *podKeepers {
	k, g := new(podKeepers), api.Group{Name: "db", Primary: "a:3306"}
	d := k.declare(t, "abc")
	for _, address := range d.Servers {
		k.Agents = append(k.Agents, api.Agent{Address: address, Connected: true, MySQL: api.MySQLStatus{Status: 1}})
		g.Datasources = append(g.Datasources, api.GroupMember{Address: address, Replica: api.ReplicaMember})
	}
	if grouped {
		if err := d.Grow(t.Context()); err != nil {
			t.Fatal(err)
		}
		k.Groups, k.text = []api.Group{g}, "# an operator's line\n"+k.text
	}
	return k
}

func TestDeclared(t *testing.T) {
	grow, open := Declared.Grow, Declared.Open
	shrink := func(d Declared, ctx context.Context) error {
		return d.Shrink(ctx, func(context.Context) error { return errors.New("switchover") })
	}
	joining := func(k *podKeepers) { k.Groups[0].Datasources[1].Replica = api.ReplicaJoining }
	for name, c := range map[string]struct {
		grouped                   bool
		do                        func(Declared, context.Context) error
		hosts, configured, answer string
		change                    func(*podKeepers)
	}{
		"a new group":       {false, grow, "abc", "abc", "<nil>", nil},
		"a silent server":   {false, grow, "abc", "", "no agent reports", func(k *podKeepers) { k.Agents[2].AgeMS = 9000 }},
		"a restored server": {false, grow, "abc", "bac", "<nil>", func(k *podKeepers) { k.Agents[1].Position = "0-1-5" }},
		"lost keepers":      {false, grow, "abc", "", "several servers", func(k *podKeepers) { k.Agents[0].Applied, k.Agents[1].Position = "0-1-4", "0-1-5" }},
		"their replicas": {false, grow, "abc", "bac", "<nil>", func(k *podKeepers) {
			k.Agents[2].Applied, k.Agents[2].Role, k.Agents[1].Position = "0-1-4", roleReplica, "0-1-5"
		}},
		"and their primary":  {false, grow, "abc", "bac", "<nil>", func(k *podKeepers) { k.Agents[0].Applied, k.Agents[0].Role = "0-1-4", roleReplica }},
		"a further server":   {true, grow, "abcd", "abcd", "<nil>", nil},
		"a single server":    {false, grow, "a", "a", "<nil>", nil},
		"down to one":        {true, shrink, "a", "abc", "at least two", nil},
		"other names":        {true, grow, "de", "abc", "none of its servers", nil},
		"another flavour":    {true, grow, "abcd", "abc", "cannot change", func(k *podKeepers) { k.Groups[0].Flavor = api.FlavorMySQL }},
		"open":               {true, open, "ab", "abc", "<nil>", nil},
		"no second copy yet": {true, open, "ab", "abc", "no replica", joining},
		"degraded":           {true, open, "abc", "abc", "no replica", func(k *podKeepers) { k.Groups[0].Degraded = new(api.Degraded) }},
		"a replica goes":     {true, shrink, "ab", "ab", "may still acknowledge", nil},
		"the last one stays": {true, shrink, "ab", "abc", "no replica", joining},
		"a dead primary":     {true, shrink, "ab", "abc", "not writable", func(k *podKeepers) { k.Agents[0].MySQL.Status = 0 }},
		"the primary goes":   {true, shrink, "bc", "abc", "switchover", nil},
		"unconfirmed":        {true, shrink, "abc", "abc", "d is silent", func(k *podKeepers) { k.Findings = []api.Finding{finding.ReplicaRemoved.New("d is silent")} }},
	} {
		k := threePods(t, c.grouped)
		if c.change != nil {
			c.change(k)
		}
		err := c.do(k.declare(t, c.hosts), t.Context())
		if !strings.Contains(fmt.Sprint(err), c.answer) || k.servers() != c.configured || strings.HasPrefix(k.text, "# an operator") != c.grouped {
			t.Errorf("%s: want %q and the servers %q, got %v and\n%s", name, c.answer, c.configured, err, k.text)
		}
	}
}
