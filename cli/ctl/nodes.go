package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// node is a keeper's own status, or the reason why it did not answer.
type node struct {
	Endpoint  string                `json:"endpoint"`
	Reachable bool                  `json:"reachable"`
	Error     string                `json:"error,omitempty"`
	Status    *api.NodeStatusAnswer `json:"status,omitempty"`

	refusal error // the keeper runs, but it and zeroctl do not accept each other's identity
}

// askNodes fetches each endpoint's status concurrently, within nodeTimeout. The result is in endpoint order.
func (fr fleetReader) askNodes(ctx context.Context, endpoints []string) ([]node, error) {
	client, err := fr.connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(fr.timeout, nodeTimeout))
	defer cancel()
	nodes := make([]node, len(endpoints))
	var asked sync.WaitGroup
	for i, endpoint := range endpoints {
		asked.Go(func() {
			var status api.NodeStatusAnswer
			if err := client.At(ctx, endpoint, api.NodeStatus, struct{}{}, &status); err != nil {
				nodes[i] = node{Endpoint: endpoint, Error: reason(err)}
				if refusesIdentity(err) {
					nodes[i].refusal = err
				}
				return
			}
			nodes[i] = node{Endpoint: endpoint, Reachable: true, Status: &status}
		})
	}
	asked.Wait()
	return nodes, nil
}

// reason is why a keeper did not answer, in a few words.
func reason(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no answer within " + nodeTimeout.Truncate(time.Millisecond).String()
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok {
		return dial.Err.Error()
	}
	return err.Error()
}

// ask checks that a keeper is reachable before it reads, so that an outage fails fast instead of after --timeout.
func (a *app) ask(ctx context.Context, name string, out any) error {
	nodes, err := a.reader().askNodes(ctx, a.keepers)
	if err != nil {
		return err
	}
	if err := cmp.Or(noneReachable(nodes), oneGroup(clustersOf(nodes))); err != nil {
		return err
	}
	return a.read(ctx, name, struct{}{}, out)
}

// noneReachable is an error when nodes were asked and none answered.
func noneReachable(nodes []node) error {
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n node) bool { return n.Reachable }) {
		return nil
	}
	for _, n := range nodes {
		if n.refusal != nil {
			return n.refusal
		}
	}
	return fmt.Errorf("%w: none of %d answered; %s: %s", ErrUnreachable, len(nodes), nodes[0].Endpoint, nodes[0].Error)
}

// endpointsOf merges the members' addresses and --keepers, without duplicates. askMembers detects aliases, such as
// a name for an IP address.
func endpointsOf(members []api.Member, keepers []string) []string {
	var out []string
	for _, m := range members {
		if m.Address != "" && !slices.Contains(out, m.Address) {
			out = append(out, m.Address)
		}
	}
	for _, k := range keepers {
		if !slices.Contains(out, k) {
			out = append(out, k)
		}
	}
	return out
}

// member is a row of "member list": the group's record of a keeper and the keeper's own status.
type member struct {
	api.Member
	node
	Known bool `json:"known"` // false if only --keepers names the keeper
}

// askMembers asks every member and every keeper of the command line. A keeper
// that is a member under another address is shown once.
func (fr fleetReader) askMembers(ctx context.Context, known []api.Member) ([]member, error) {
	nodes, err := fr.askNodes(ctx, endpointsOf(known, fr.keepers))
	if err != nil {
		return nil, err
	}
	if err := noneReachable(nodes); refusesIdentity(err) {
		return nil, err // a table of unreachable keepers would suggest an outage
	}
	var out []member
	for _, m := range known {
		row := member{Member: m, Known: true, node: node{Endpoint: m.Address, Error: "its address is not known"}}
		for _, n := range nodes {
			// The member's own answer, under whichever address it came.
			if n.Status != nil && n.Status.MemberID == m.ID {
				row.node = n
				break
			}
			if n.Endpoint == m.Address {
				row.node = n
			}
		}
		if row.Reachable && row.Status.MemberID != m.ID {
			row.node = node{Endpoint: m.Address, Error: "another keeper answers at its address: " + row.Status.Name}
		}
		out = append(out, row)
	}
	for _, n := range nodes {
		same := func(row member) bool {
			return row.Endpoint == n.Endpoint || row.Address == n.Endpoint ||
				(n.Status != nil && row.ID == n.Status.MemberID)
		}
		removed := len(known) > 0 && !n.Reachable && slices.Contains(fr.recalled, n.Endpoint)
		if removed || slices.ContainsFunc(out, same) {
			continue
		}
		row := member{node: n, Member: api.Member{Address: n.Endpoint}}
		if s := n.Status; s != nil {
			row.Member = api.Member{ID: s.MemberID, Name: s.Name, Address: n.Endpoint, HTTP: s.HTTP, Version: s.Version, Leader: s.State == "leader"}
		}
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b member) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// keeperFindings words the findings in the members' answers.
func keeperFindings(members []member) []api.Finding {
	var out []api.Finding
	group := groupOf(members)
	for _, m := range members {
		name := cmp.Or(m.Name, m.Endpoint)
		switch {
		case !m.Reachable && m.Known:
			who := m.Endpoint
			if m.Name != "" {
				who = m.Name + " (" + m.Endpoint + ")"
			}
			out = append(out, finding.KeeperUnreachable.About(name, "keeper %s is not reachable from here: %s", who, m.Error))
		case !m.Reachable:
			out = append(out, finding.KeeperNoMember.About(m.Endpoint, "--keepers names %s, which is not reachable: %s", m.Endpoint, m.Error))
		case !m.Known && m.Status.ClusterID != "":
			out = append(out, finding.KeeperNoMember.About(m.Endpoint, "--keepers names %s, which is no member of this group", m.Endpoint).
				Advise("If its host was replaced, run `zeroctl leave --local` there. Otherwise stop that keeper, or correct --keepers."))
		case m.left(group):
			out = append(out, finding.KeepersSplit.About(name,
				"keeper %s (%s) is a member here, but belongs to cluster %s: it was recovered alone, or its address is another's",
				name, m.Endpoint, m.Status.ClusterID).Advise("%s.", splitAdvice))
		case !m.Status.Ready:
			out = append(out, finding.KeeperNotReady.About(name, "keeper %s (%s) is not ready", name, m.Endpoint))
		}
		if m.Reachable && m.Known && m.Status.DiskLow {
			out = append(out, finding.KeeperDiskLow.About(name, "keeper %s (%s): its disk is nearly full (%d MiB free)", name, m.Endpoint, m.Status.DiskFree>>20))
		}
	}
	return slices.Concat(out, foreignKeepers(members), disagreements(members, group))
}

// disagreements are keepers whose states differ at the same index.
func disagreements(members []member, group string) []api.Finding {
	hashes := map[uint64]member{}
	for _, m := range members {
		if m.Status == nil || !m.Known || m.Status.HashIndex == 0 || m.Status.Hash == "" || m.left(group) {
			continue
		}
		first, ok := hashes[m.Status.HashIndex]
		if !ok {
			hashes[m.Status.HashIndex] = m
			continue
		}
		if first.Status.Hash != m.Status.Hash {
			return []api.Finding{finding.KeepersDiffer.About(finding.Cluster, "the states of keepers %s and %s differ", first.Name, m.Name)}
		}
	}
	return nil
}
