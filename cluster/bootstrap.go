package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
)

// sweep is the result of one round of KeeperDiscover requests.
type sweep struct {
	own      string                              // this node's cluster id, if any
	fresh    map[string]api.KeeperDiscoverAnswer // keepers with an empty log, this one too, by member id
	clusters map[string]bool                     // ids of groups that exist
	leader   string                              // address of a group's leader
	member   string                              // address of any member of a group
	waiting  []string                            // keepers with a log but no cluster id, because their group is just being bootstrapped
	silent   []string
	revoked  error // a keeper's refusal of this one's certificate
}

// enter makes a fresh node a member by joining an existing group. Without a
// group, the lowest id among exactly BootstrapExpect fresh keepers bootstraps
// one.
func (n *Node) enter(ctx context.Context) error {
	if n.cfg.BootstrapExpect == 0 && len(n.cfg.Join) == 0 {
		return errors.New("nothing to join and nothing to bootstrap: give --join, or --bootstrap-expect on the first keepers")
	}
	seen := n.sweep(ctx, n.cfg.Join)
	if len(seen.clusters) > 1 {
		return fmt.Errorf("the keepers to join belong to different clusters: %v. If one was recovered alone, two groups live: `zeroctl status` says what to do. Name the keepers of one with --join", keys(seen.clusters))
	}
	if len(seen.clusters) == 1 {
		if seen.leader == "" {
			seen.leader = seen.member // that member will soon know the leader
		}
		return n.joinVia(ctx, seen.leader)
	}
	members, err := n.electorate(seen)
	if err != nil || members == nil {
		return err
	}
	future := n.raft.BootstrapCluster(raft.Configuration{Servers: members})
	if err := n.await(ctx, future); err != nil {
		if !n.fresh() {
			return nil // another keeper bootstrapped first
		}
		return fmt.Errorf("bootstrap: %w: this directory took part in an election before; run `zerokeeper reset` and start again", err)
	}
	n.log.Info("bootstrapped the group", "voters", len(members))
	return nil
}

// electorate returns the servers to bootstrap with. It returns nil if another
// node must bootstrap or is doing so.
func (n *Node) electorate(seen sweep) ([]raft.Server, error) {
	expect := n.cfg.BootstrapExpect
	for _, k := range slices.Sorted(maps.Keys(seen.fresh)) {
		if a := seen.fresh[k]; a.Expect != expect && a.Expect != 0 {
			return nil, fmt.Errorf("keeper %s (%s) expects %d keepers, this one %d: --bootstrap-expect must be the same on all", a.Name, a.Address, a.Expect, expect)
		}
	}
	if expect == 0 {
		return nil, fmt.Errorf("%w: no group was found at %s; if the group runs elsewhere, add one of its keepers to --join", errWaiting, strings.Join(n.cfg.Join, ", "))
	}
	if len(seen.waiting) > 0 {
		return nil, nil
	}
	all := n.withAskers(seen.fresh)
	if len(all) > expect {
		return nil, fmt.Errorf("%d fresh keepers (%s), but --bootstrap-expect is %d: start the others with --bootstrap-expect 0 when the group is there", len(all), names(all), expect)
	}
	if len(seen.fresh) < expect {
		return nil, fmt.Errorf("%w: %d of %d (%s); no answer from %s", errWaiting, len(seen.fresh), expect, names(seen.fresh), strings.Join(seen.silent, ", "))
	}
	ids := slices.Sorted(maps.Keys(seen.fresh))
	if ids[0] != n.ID() {
		return nil, nil
	}
	byName := make(map[string]bool)
	servers := make([]raft.Server, 0, expect)
	for _, id := range ids {
		a := seen.fresh[id]
		if byName[a.Name] || slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.Address) == a.Address }) {
			return nil, fmt.Errorf("two keepers have the name %s or the address %s: names and addresses must differ", a.Name, a.Address)
		}
		byName[a.Name] = true
		servers = append(servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(a.Address)})
	}
	return servers, nil
}

// sweep sends KeeperDiscover to all addresses concurrently.
func (n *Node) sweep(ctx context.Context, addresses []string) sweep {
	own := api.KeeperDiscoverAnswer{MemberID: n.ID(), Name: n.cfg.Name, Address: n.cfg.Advertise, Fresh: true, Expect: n.cfg.BootstrapExpect}
	s := sweep{own: n.ClusterID(), fresh: make(map[string]api.KeeperDiscoverAnswer), clusters: make(map[string]bool)}
	if n.fresh() {
		s.fresh[own.MemberID] = own
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range addresses {
		if address == n.cfg.Advertise {
			continue
		}
		asking.Go(func() {
			a, err := n.cfg.Peers.Discover(ctx, address, api.KeeperDiscoverRequest{
				MemberID: n.ID(), Name: n.cfg.Name, Address: n.cfg.Advertise, ClusterID: n.ClusterID(), Expect: n.cfg.BootstrapExpect,
			})
			mu.Lock()
			defer mu.Unlock()
			if k, ok := foreignIn(err); ok {
				a, err = api.KeeperDiscoverAnswer{MemberID: k.MemberID, Address: k.Address, ClusterID: k.ClusterID}, nil
			}
			if refusal, refused := errors.AsType[*api.Error](err); refused {
				s.silent = append(s.silent, fmt.Sprintf("%s (%v)", address, refusal))
				if refusal.Code == api.Revoked {
					s.revoked = refusal
				}
				return
			}
			if err != nil || !validID(a.MemberID) {
				s.silent = append(s.silent, address)
				return
			}
			if a.MemberID == n.ID() {
				return
			}
			s.add(address, a)
			if s.own != "" && a.ClusterID != "" && a.ClusterID != s.own {
				n.foreign.met(api.ForeignKeeper{MemberID: a.MemberID, Address: a.Address, ClusterID: a.ClusterID})
				return
			}
			asking.Go(func() { n.sight(a.MemberID, a.Address) })
		})
	}
	asking.Wait()
	slices.Sort(s.silent)
	return s
}

// foreignIn returns the keeper that a ForeignCluster refusal names.
func foreignIn(err error) (k api.ForeignKeeper, ok bool) {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != api.ForeignCluster || json.Unmarshal([]byte(e.Data), &k) != nil {
		return k, false
	}
	return k, validID(k.MemberID) && k.ClusterID != "" && len(k.ClusterID) <= maxPreambleField && checkAddress(k.Address) == nil
}

// add classifies one answer.
func (s *sweep) add(asked string, a api.KeeperDiscoverAnswer) {
	switch {
	case a.ClusterID != "":
		s.clusters[a.ClusterID] = true
		if s.own != "" && s.own != a.ClusterID {
			return // its leader is not ours
		}
		s.member = asked
		if a.Leader.ID != "" && checkAddress(a.Leader.Address) == nil {
			s.leader = a.Leader.Address
		}
	case !a.Fresh:
		s.waiting = append(s.waiting, a.Name)
	case checkAddress(a.Address) == nil && checkName(a.Name) == nil:
		s.fresh[a.MemberID] = a
	}
}

// withAskers adds the fresh keepers that recently asked this node. They may be
// missing from its join addresses.
func (n *Node) withAskers(fresh map[string]api.KeeperDiscoverAnswer) map[string]api.KeeperDiscoverAnswer {
	all := maps.Clone(fresh)
	n.group.mu.Lock()
	defer n.group.mu.Unlock()
	for id, a := range n.group.askers {
		if _, ok := all[id]; !ok && time.Since(a.seen) < askerTTL && a.expect != 0 {
			all[id] = api.KeeperDiscoverAnswer{MemberID: id, Name: a.name, Address: a.address}
		}
	}
	return all
}

// HandleDiscover answers KeeperDiscover with this keeper's identity and its
// leader.
func (n *Node) HandleDiscover(_ context.Context, req api.KeeperDiscoverRequest) (api.KeeperDiscoverAnswer, error) {
	if err := n.usable(); err != nil {
		return api.KeeperDiscoverAnswer{}, err
	}
	if !validID(req.MemberID) {
		return api.KeeperDiscoverAnswer{}, api.Errorf(api.BadRequest, "discover: member id %q: want 32 hex digits", req.MemberID)
	}
	if err := errors.Join(checkName(req.Name), checkAddress(req.Address)); err != nil {
		return api.KeeperDiscoverAnswer{}, api.Errorf(api.BadRequest, "discover: %v", err)
	}
	own := n.ClusterID()
	if req.ClusterID != "" && own != "" && req.ClusterID != own {
		// Refuse instead of answering: a keeper of release a4829d8 stops if only
		// another cluster answers.
		self, err := json.Marshal(api.ForeignKeeper{MemberID: n.ID(), Address: n.cfg.Advertise, ClusterID: own})
		if err != nil {
			return api.KeeperDiscoverAnswer{}, err
		}
		return api.KeeperDiscoverAnswer{}, &api.Error{Code: api.ForeignCluster, Data: string(self), Msg: fmt.Sprintf("discover: keeper %s is of cluster %s, this one of %s", req.Name, req.ClusterID, own)}
	}
	if req.ClusterID == own {
		n.sight(req.MemberID, req.Address)
	}
	if req.ClusterID == "" && req.MemberID != n.ID() {
		n.group.asked(req)
	}
	return api.KeeperDiscoverAnswer{
		MemberID:  n.ID(),
		Name:      n.cfg.Name,
		Address:   n.cfg.Advertise,
		ClusterID: own,
		Fresh:     n.fresh(),
		Expect:    n.cfg.BootstrapExpect,
		Leader:    n.Leader(),
	}, nil
}

// asked records a fresh keeper and forgets expired askers.
func (g *group) asked(req api.KeeperDiscoverRequest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.askers == nil {
		g.askers = make(map[string]asker)
	}
	maps.DeleteFunc(g.askers, func(_ string, a asker) bool { return time.Since(a.seen) >= askerTTL })
	if len(g.askers) < maxAskers {
		g.askers[req.MemberID] = asker{name: req.Name, address: req.Address, expect: req.Expect, seen: time.Now()}
	}
}

func names(fresh map[string]api.KeeperDiscoverAnswer) string {
	var list []string
	for _, a := range fresh {
		list = append(list, a.Name)
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

func keys(set map[string]bool) []string { return slices.Sorted(maps.Keys(set)) }
