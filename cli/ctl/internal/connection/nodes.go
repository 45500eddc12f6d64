package connection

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

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

// Node is a keeper's own status, or the reason why it did not answer.
type Node struct {
	Endpoint  string                `json:"endpoint"`
	Reachable bool                  `json:"reachable"`
	Error     string                `json:"error,omitempty"`
	Status    *api.NodeStatusAnswer `json:"status,omitempty"`

	refusal error
}

// Refusal is the error if the keeper runs, but it and zeroctl do not accept each other's identity.
func (n Node) Refusal() error { return n.refusal }

// AskNodes fetches each endpoint's status concurrently, within NodeTimeout. The result is in endpoint order.
func (fr Reader) AskNodes(ctx context.Context, endpoints []string) ([]Node, error) {
	client, err := fr.Connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(fr.Timeout, NodeTimeout))
	defer cancel()
	nodes := make([]Node, len(endpoints))
	var asked sync.WaitGroup
	for i, endpoint := range endpoints {
		asked.Go(func() {
			var status api.NodeStatusAnswer
			if err := client.At(ctx, endpoint, api.NodeStatus, struct{}{}, &status); err != nil {
				nodes[i] = Node{Endpoint: endpoint, Error: NetReason(err)}
				if refusesIdentity(err) {
					nodes[i].refusal = err
				}
				return
			}
			nodes[i] = Node{Endpoint: endpoint, Reachable: true, Status: &status}
		})
	}
	asked.Wait()
	return nodes, nil
}

// NetReason is why a keeper did not answer, in a few words.
func NetReason(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no answer within " + NodeTimeout.Truncate(time.Millisecond).String()
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok {
		return dial.Err.Error()
	}
	return err.Error()
}

// ReadOrFailFast checks that a keeper is reachable before it reads, so that an outage fails fast instead of after --timeout.
func (c *Conn) ReadOrFailFast(ctx context.Context, name string, out any) error {
	nodes, err := c.Reader().AskNodes(ctx, c.Endpoints)
	if err != nil {
		return err
	}
	if err := cmp.Or(NoneReachable(nodes), oneGroup(clustersOf(nodes))); err != nil {
		return err
	}
	return c.Read(ctx, name, struct{}{}, out)
}

// NoneReachable is an error when nodes were asked and none answered.
func NoneReachable(nodes []Node) error {
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n Node) bool { return n.Reachable }) {
		return nil
	}
	for _, n := range nodes {
		if n.refusal != nil {
			return n.refusal
		}
	}
	return fmt.Errorf("%w: none of %d answered; %s: %s", exit.ErrUnreachable, len(nodes), nodes[0].Endpoint, nodes[0].Error)
}

// endpointsOf merges the members' addresses and --keepers, without duplicates. AskMembers detects aliases, such as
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

// Member is a row of "member list": the group's record of a keeper and the keeper's own status.
type Member struct {
	api.Member
	Node
	Known bool `json:"known"` // false if only --keepers names the keeper
}

// AskMembers asks every member and every keeper of the command line. A keeper
// that is a member under another address is shown once.
func (fr Reader) AskMembers(ctx context.Context, known []api.Member) ([]Member, error) {
	nodes, err := fr.AskNodes(ctx, endpointsOf(known, fr.keepers))
	if err != nil {
		return nil, err
	}
	if err := NoneReachable(nodes); refusesIdentity(err) {
		return nil, err // a table of unreachable keepers would suggest an outage
	}
	var out []Member
	for _, m := range known {
		row := Member{Member: m, Known: true, Node: Node{Endpoint: m.Address, Error: "its address is not known"}}
		for _, n := range nodes {
			// The member's own answer, under whichever address it came.
			if n.Status != nil && n.Status.MemberID == m.ID {
				row.Node = n
				break
			}
			if n.Endpoint == m.Address {
				row.Node = n
			}
		}
		if row.Reachable && row.Status.MemberID != m.ID {
			row.Node = Node{Endpoint: m.Address, Error: "another keeper answers at its address: " + row.Status.Name}
		}
		out = append(out, row)
	}
	for _, n := range nodes {
		same := func(row Member) bool {
			return row.Endpoint == n.Endpoint || row.Address == n.Endpoint ||
				(n.Status != nil && row.ID == n.Status.MemberID)
		}
		removed := len(known) > 0 && !n.Reachable && slices.Contains(fr.recalled, n.Endpoint)
		if removed || slices.ContainsFunc(out, same) {
			continue
		}
		row := Member{Node: n, Member: api.Member{Address: n.Endpoint}}
		if s := n.Status; s != nil {
			row.Member = api.Member{ID: s.MemberID, Name: s.Name, Address: n.Endpoint, HTTP: s.HTTP, Version: s.Version, Leader: s.State == "leader"}
		}
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}
