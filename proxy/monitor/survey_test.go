package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// cannedKeepers answers with a fixed fleet, in which k1 is the only keeper that runs.
type cannedKeepers struct{ leaderless bool }

func respond(v any) (*wire.Response, error) {
	data, err := json.Marshal(v)
	return &wire.Response{Data: data}, err
}

func (k cannedKeepers) Query(context.Context, string, wire.Meta, []byte) (*wire.Response, error) {
	if k.leaderless {
		return nil, errors.New("no leader")
	}
	return respond(api.ClusterViewAnswer{
		Members: []api.Member{{Name: "k1", Address: "k1:7001"}, {Name: "k2", Address: "[::1]:7001"}},
		Groups:  []api.Group{{Name: "good", Primary: "db1:3306"}, {Name: "bad", Primary: "db2:3306", Held: 4}},
		Agents: []api.Agent{
			{Address: "db1:3306", MySQL: api.MySQLStatus{Status: 1}},
			{Address: "db2:3306", MySQL: api.MySQLStatus{Status: 1}, AgeMS: 60_000},
			{Address: "db3:3306", Status: api.StatusUp, AgeMS: -1},
		},
		Proxies: []api.Proxy{
			{Cluster: "shop", ID: "p1", Status: api.StatusUp}, {Cluster: "shop", ID: "p2", Status: api.StatusLost},
			{Cluster: "shop", ID: "p1~1e9d4538", InstanceOf: "p1", Status: api.StatusUp},
		},
	})
}

func (cannedKeepers) CallAt(_ context.Context, endpoint, _ string, _ wire.Meta, _ []byte) (*wire.Response, error) {
	if endpoint != "k1:7001" {
		return nil, errors.New("connection refused")
	}
	return respond(api.NodeStatusAnswer{Name: "k1", State: "leader", Term: 3})
}

func TestSurvey(t *testing.T) {
	s := newSurveyor(Config{Prefix: "zero", Endpoints: []string{"k1:7001", "[::1]:7001"}})
	var surveys []survey
	for _, leaderless := range []bool{true, false, true} {
		s.keepers = cannedKeepers{leaderless}
		surveys = append(surveys, s.survey(t.Context()))
	}
	for name, want := range map[string][3]string{
		"cluster up": {"0", "1", "0"}, "cluster cluster.problems": {"", "0", ""},
		"keeper-k1 keeper.term": {"3", "3", "3"}, "keeper-k2 up": {"", "0", "0"},
		"group-good up": {"", "1", ""}, "group-bad up": {"", "0", ""}, "group-bad group.held": {"", "4", ""},
		"agent-db1_3306 agent.alive": {"", "1", ""}, "agent-db1_3306 agent.lag": {},
		"agent-db2_3306 up": {"", "0", ""}, "agent-db2_3306 agent.alive": {}, "agent-db3_3306 up": {},
		"proxy-shop-p1 up": {"", "1", ""}, "proxy-shop-p2 up": {"", "0", ""}, "removed up": {"", "0", ""},
	} {
		host, key, _ := strings.Cut(name, " ")
		var got [3]string
		for i := range got {
			got[i], _ = surveys[i].find("zero-" + host).read(item{Key: "zero." + key})
		}
		same(t, name, got, want)
	}
	same(t, "hosts, without that of a reload", len(surveys[1].subjects), 10)
	same(t, "by name", surveys[1].find("zero-keeper-k1").registration("h"),
		zabbix.Registration{Host: "h", HostMetadata: "zero-keeper", IP: "0.0.0.0", DNS: "k1", Port: 7001, Flags: connectByName, TLSAccepted: unencrypted})
	same(t, "by address", surveys[1].find("zero-keeper-k2").registration("h").IP, "::1")
}

func TestTemplatesHaveEveryFigure(t *testing.T) {
	var file struct {
		Export struct {
			Templates []struct {
				Template string
				Items    []struct {
					Key  string
					Type string `yaml:"value_type"`
				}
			}
		} `yaml:"zabbix_export"`
	}
	data, err := os.ReadFile("../../cli/deploy/zabbix/zero.yaml")
	must(t, err)
	must(t, yaml.Unmarshal(data, &file))
	got := map[string]map[string]string{}
	for _, template := range file.Export.Templates {
		types := map[string]string{}
		for _, it := range template.Items {
			types[it.Key] = cmp.Or(strings.ToLower(it.Type), "unsigned")
		}
		got[strings.TrimPrefix(template.Template, "zero ")] = types
	}
	same(t, "items", got, valueTypes)
}
