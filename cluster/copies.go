package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// originalWait is how long the leader waits for a member's recorded address before it records another process as that member.
	originalWait = 2 * time.Second
	// originalLook is the same wait during a Raft handshake or a KeeperDiscover, whose sender gives up after a second.
	originalLook = 400 * time.Millisecond
	// clearedFor is how long a start that is not recorded yet may open Raft connections without another check.
	clearedFor = 5 * time.Second
	// originalAnswers is the data of the error that refuses a copy's join.
	originalAnswers = "original-answers"
)

// answersAt returns the status of the process that runs as a member at an address.
func (n *Node) answersAt(ctx context.Context, id, address string, limit time.Duration) (_ api.NodeStatusAnswer, runs bool) {
	if n.cfg.Peers == nil || address == "" {
		return api.NodeStatusAnswer{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	status, err := n.cfg.Peers.Status(ctx, address)
	outdated := status.Incarnation != "" && older(status.Incarnation, n.incarnationOf(id))
	return status, err == nil && status.MemberID == id && status.ClusterID == n.ClusterID() && status.State != "shutdown" && !outdated
}

// otherStart reports whether a status comes from another process than incarnation. Older releases do not name theirs.
func otherStart(status api.NodeStatusAnswer, incarnation string) bool {
	return status.Incarnation != "" && status.Incarnation != incarnation
}

// restarted reports whether a data directory was started before. Only then can it be a copy.
func restarted(incarnation string) bool {
	count, err := starts(incarnation)
	return err == nil && count > 1
}

// refuseCopy refuses a new start of a member while another process answers as that member. The count of starts cannot
// tell them apart, because a copy of a running keeper's directory counts one start more, as a restart does.
func (n *Node) refuseCopy(ctx context.Context, req api.KeeperJoinRequest) error {
	server, member := find(n.configuration(), raft.ServerID(req.MemberID))
	if !member || !restarted(req.Incarnation) || req.Incarnation == n.incarnationOf(req.MemberID) {
		return nil
	}
	copied := req.Incarnation != n.stream.incarnation
	if req.MemberID != n.ID() {
		status, runs := n.answersAt(ctx, req.MemberID, string(server.Address), originalWait)
		if !runs && ctx.Err() != nil {
			return api.Errorf(api.NotReady, "keeper %s may still run at %s: %v", req.Name, server.Address, ctx.Err())
		}
		// The sender is not recorded, so a recorded process of an older release is another one.
		copied = runs && (otherStart(status, req.Incarnation) || status.Incarnation == "" && status.Recorded)
	}
	if !copied {
		return nil
	}
	return &api.Error{Code: api.Forbidden, Data: originalAnswers, Msg: stillRuns(req.Name, server.Address)}
}

func stillRuns(name string, address raft.ServerAddress) string {
	return fmt.Sprintf("keeper %s still runs at %s, so this process was started on a copy of its data directory", name, address)
}

// stopIfCopy stops this keeper for good if another process answers as this member. It needs no leader, which the copy of
// a group's only keeper would become itself.
func (n *Node) stopIfCopy(ctx context.Context) {
	server, member := find(n.configuration(), raft.ServerID(n.ID()))
	if !member || !restarted(n.stream.incarnation) {
		return
	}
	if status, runs := n.answersAt(ctx, n.ID(), string(server.Address), originalLook); runs && otherStart(status, n.stream.incarnation) {
		n.condemn(ErrOlderCopy, stillRuns(n.cfg.Name, server.Address))
	}
}

// clearances holds, by member id, the last start beside which no other process answered.
type clearances struct{ sync.Map }

type clearance struct {
	incarnation string
	at          time.Time
}

// sentByCopy reports whether a member's Raft connection comes from a second process, which must not ask for votes.
func (n *Node) sentByCopy(p preamble) bool {
	if !restarted(p.incarnation) || p.incarnation == n.incarnationOf(p.sender) {
		return false
	}
	stored, _ := n.group.cleared.Load(p.sender)
	if last, ok := stored.(clearance); ok && last.incarnation == p.incarnation && time.Since(last.at) < clearedFor {
		return false
	}
	if status, runs := n.answersAt(n.ctx, p.sender, n.book.address(raft.ServerID(p.sender)), originalLook); runs && otherStart(status, p.incarnation) {
		return true
	}
	n.group.cleared.Store(p.sender, clearance{p.incarnation, time.Now()})
	return false
}

// sight takes the address that a member reported, unless another process answers as that member at the configured address.
func (n *Node) sight(id, address string) {
	server, member := find(n.configuration(), raft.ServerID(id))
	if member && address != string(server.Address) && address != n.book.address(server.ID) {
		if status, runs := n.answersAt(n.ctx, id, string(server.Address), originalLook); runs && status.Address != address {
			return
		}
	}
	n.book.sighted(raft.ServerID(id), address)
}
