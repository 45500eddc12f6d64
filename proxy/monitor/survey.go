package monitor

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// keeperTimeout limits each question to the keepers. It outlasts a normal election.
const keeperTimeout = 3 * time.Second

// Keepers is the part of a transport.Client that a Reporter uses. The client needs the role of a viewer or an operator.
type Keepers interface {
	Query(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error)
	CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// survey is the state of the fleet at one time.
type survey struct {
	subjects map[string]subject // by host name
	complete bool               // a leader answered
}

// find returns the subject of a host. Without a leader most hosts are unknown, so that one outage raises no alarm for each host.
func (s survey) find(host string) subject {
	found, ok := s.subjects[host]
	if !ok && s.complete {
		return down("The keepers do not know this host. Start its program, check --zabbix-prefix, or delete the host.")
	}
	return found
}

// surveyor reads the state of the fleet from the keepers.
type surveyor struct {
	keepers Keepers
	prefix  string
	members []api.Member // as last known
}

func newSurveyor(cfg Config) *surveyor {
	s := &surveyor{keepers: cfg.Keepers, prefix: cfg.Prefix}
	for _, address := range cfg.Endpoints {
		s.members = append(s.members, api.Member{Address: address})
	}
	return s
}

func (s *surveyor) survey(ctx context.Context) survey {
	view, err := ask[api.ClusterViewAnswer](ctx, s.keepers.Query, api.ClusterView)
	cluster := measure(clusterFigures, view)
	if err != nil {
		cluster = down("No leader of the keepers answers: %v", err)
	} else {
		s.members = view.Members
	}
	cluster.kind = kindCluster
	subjects := map[string]subject{s.prefix + "-" + kindCluster: cluster}
	add := func(kind, name, address string, found subject) {
		found.kind, found.address = kind, address
		subjects[api.FigureHost(s.prefix, kind, name)] = found
	}
	for i, found := range s.askMembers(ctx) {
		if m := s.members[i]; m.Name != "" {
			add(kindKeeper, m.Name, m.Address, found)
		}
	}
	for _, g := range view.Groups {
		add(kindGroup, g.Name, "", judgeGroup(g, view.Agents))
	}
	for _, a := range view.Agents {
		add(kindAgent, a.Address, a.Address, judgeAgent(a))
	}
	for _, p := range view.Proxies {
		if p.InstanceOf == "" { // Zabbix would keep the host of a reload's process after that has ended
			add(kindProxy, p.Cluster+"-"+p.ID, p.Address, judgeProxy(p))
		}
	}
	return survey{subjects: subjects, complete: err == nil}
}

// askMembers asks each keeper directly, which needs no leader. It also learns the names that no leader has given.
func (s *surveyor) askMembers(ctx context.Context) []subject {
	found := make([]subject, len(s.members))
	var asking sync.WaitGroup
	for i, m := range s.members {
		asking.Go(func() {
			status, err := ask[api.NodeStatusAnswer](ctx, rpc.To(s.keepers.CallAt, m.Address), api.NodeStatus)
			if err != nil {
				found[i] = down("The keeper does not answer: %v", err)
				return
			}
			found[i], s.members[i].Name = measure(api.KeeperFigures, status), cmp.Or(m.Name, status.Name)
		})
	}
	asking.Wait()
	return found
}

func ask[A any](ctx context.Context, send rpc.Sender, name string) (answer A, err error) {
	ctx, cancel := context.WithTimeout(ctx, keeperTimeout)
	defer cancel()
	err = rpc.Call(ctx, send, name, nil, struct{}{}, &answer)
	return answer, err
}

// judgeGroup counts a group as up while its primary is writable. The figures come from the keepers, so they are always current.
func judgeGroup(g api.Group, agents []api.Agent) subject {
	found := measure(api.GroupFigures, g)
	i := slices.IndexFunc(agents, func(a api.Agent) bool { return a.Address == g.Primary })
	if i < 0 || !agents[i].Heard() || agents[i].MySQL.Status == 0 || agents[i].ReadOnly {
		found.available, found.values[keyUp] = zabbix.Unavailable, "0"
		found.cause = "No agent reports the primary " + g.Primary + " as writable."
	}
	return found
}

func judgeAgent(a api.Agent) subject {
	switch {
	case a.Heard():
		return measure(api.AgentFigures, a)
	case a.AgeMS < 0 && a.Status == api.StatusUp: // a new leader awaits the first heartbeat
		return subject{}
	}
	return down("The keepers receive no heartbeat from the agent.")
}

func judgeProxy(p api.Proxy) subject {
	switch {
	case p.Status != api.StatusUp:
		return down("The keepers list the proxy as %s.", p.Status)
	case p.AgeMS < 0: // a new leader awaits the first heartbeat
		return subject{}
	}
	return measure(proxyFigures, p)
}
