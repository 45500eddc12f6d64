package cluster

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// judge decides on an incoming Raft connection.
func (n *Node) judge(p preamble) preambleReply {
	own := n.ClusterID()
	_, sibling := find(n.configuration(), raft.ServerID(p.sender))
	switch {
	case p.addressee != n.ID():
		return notAddressee
	case own != "" && p.cluster != "" && own != p.cluster:
		return otherCluster
	case own != "" && p.cluster == "" && !sibling:
		return notMember // a member may lack the id until it applies the first command
	case older(n.stream.incarnation, p.known):
		// Only a member's word may stop this keeper.
		if sibling && own != "" && p.cluster == own {
			n.older(p.known)
		}
		return olderHere
	case older(p.incarnation, n.incarnationOf(p.sender)):
		return olderSender
	case own != "" && !sibling && n.outsider(p.sender):
		return notMember
	case sibling && n.sentByCopy(p):
		return secondSender
	}
	return accepted
}

// incarnationOf returns a member's incarnation in the local state, or "" if
// unknown.
func (n *Node) incarnationOf(id string) string {
	if m := n.State().Member(id); m != nil {
		if _, err := starts(m.Incarnation); err == nil {
			return m.Incarnation
		}
	}
	return ""
}

// older reports whether incarnation own belongs to an older or a second copy of
// the directory known to the group. After a normal restart, own is higher than
// known.
func older(own, known string) bool {
	was, err := starts(known)
	if err != nil {
		return false // nothing is known
	}
	now, err := starts(own)
	return err != nil || now < was || (now == was && own != known)
}

// older stops this keeper permanently if the known incarnation shows that its
// directory is a copy.
func (n *Node) older(known string) {
	own := n.stores.identity.get().Incarnation
	if older(own, known) {
		n.condemn(ErrOlderCopy, fmt.Sprintf("the group knows its start %s, this is start %s", known, own))
	}
}
