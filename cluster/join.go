package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// HandleJoin answers KeeperJoin on the leader. A new keeper becomes a non-voter
// until it has caught up. A known keeper's address and record are updated.
// Forbidden, BadRequest and ForeignCluster are permanent, and their messages
// say what to do.
func (n *Node) HandleJoin(ctx context.Context, req api.KeeperJoinRequest) error {
	if err := checkJoin(req); err != nil {
		return err
	}
	if err := n.group.lock(ctx); err != nil {
		return err
	}
	defer n.group.unlock()
	proof, err := n.prove(ctx, true) // settles any membership change in doubt
	if err != nil {
		return err
	}
	if err := n.freeName(ctx, proof, req); err != nil {
		return err
	}
	if err = n.admit(req, n.State()); err == nil {
		err = n.refuseCopy(ctx, req)
	}
	if err != nil {
		n.log.Warn("refused a keeper", "name", req.Name, "member", req.MemberID, "address", req.Address, "reason", err)
		return err
	}
	if err := n.configure(ctx, req); err != nil {
		return err
	}
	return n.enrol(ctx, proof, req)
}

// freeName drops a former member's record that has the keeper's name. A restored keeper may ask before the upkeep has
// dropped it, and a refusal would stop that keeper for good.
func (n *Node) freeName(ctx context.Context, proof Proof, req api.KeeperJoinRequest) error {
	for _, id := range strangers(n.configuration(), proof.State) {
		if id != req.MemberID && proof.State.Member(id).Name == req.Name {
			if err := n.forget(ctx, proof.Term, id); err != nil {
				return fmt.Errorf("forget the former keeper %s: %w", req.Name, err)
			}
		}
	}
	return nil
}

// checkJoin validates the request's fields.
func checkJoin(req api.KeeperJoinRequest) error {
	if !validID(req.MemberID) {
		return api.Errorf(api.BadRequest, "join: member id %q: want 32 hex digits", req.MemberID)
	}
	_, err := starts(req.Incarnation)
	if err := errors.Join(checkName(req.Name), checkAddress(req.Address), checkHTTP(req.HTTP), err); err != nil {
		return api.Errorf(api.BadRequest, "join: %v", err)
	}
	if len(req.Version) > 256 {
		return api.Errorf(api.BadRequest, "join: a version of %d bytes", len(req.Version))
	}
	return nil
}

// admit decides whether the keeper may be a member.
func (n *Node) admit(req api.KeeperJoinRequest, state *fsm.State) error {
	own := n.ClusterID()
	if req.ClusterID != "" && own != "" && req.ClusterID != own {
		return api.Errorf(api.ForeignCluster, "keeper %s has a data directory of cluster %s, this is cluster %s: run `zerokeeper reset`, or start it at its own cluster", req.Name, req.ClusterID, own)
	}
	config := n.configuration()
	_, member := find(config, raft.ServerID(req.MemberID))
	if !member && req.ClusterID != "" {
		return api.Errorf(api.Forbidden, "keeper %s (member %s) is not in the group any more: it was removed, or its join did not complete. Run `zerokeeper reset` to let it join as a new member", req.Name, req.MemberID)
	}
	if !member && len(config.Servers) >= maxMembers {
		return api.Errorf(api.Forbidden, "the group has %d keepers already", len(config.Servers))
	}
	for _, s := range config.Servers {
		if string(s.Address) == req.Address && string(s.ID) != req.MemberID {
			return taken("%s is the address of member %s. If that keeper's data directory was lost, remove the member first, with `zeroctl member remove %[2]s`; it must not come back as the old one with an empty log", req.Address, s.ID)
		}
	}
	for _, m := range state.Members() {
		if m.Name == req.Name && m.ID != req.MemberID {
			return taken("the name %s belongs to member %s at %s. If that keeper's data directory was lost, remove the member first, with `zeroctl member remove %[2]s`; otherwise choose another name", req.Name, m.ID, m.Address)
		}
	}
	if err := checkLevel(req, state); err != nil {
		return err
	}
	return checkIncarnation(req, state.Member(req.MemberID))
}

// placeTaken is the data of a refusal that ends with another member's removal.
const placeTaken = "place-taken"

func taken(format string, args ...any) error {
	return &api.Error{Code: api.Forbidden, Data: placeTaken, Msg: fmt.Sprintf(format, args...)}
}

// checkIncarnation refuses an older copy of a data directory, and the second of
// two copies. The error's data is the incarnation that is known.
func checkIncarnation(req api.KeeperJoinRequest, known *fsm.Member) error {
	if known == nil || !older(req.Incarnation, known.Incarnation) {
		return nil
	}
	return &api.Error{Code: api.Forbidden, Data: known.Incarnation, Msg: fmt.Sprintf("keeper %s (member %s) is known by its start %s, its data directory by %s: it is an older copy, or one of two. %s",
		req.Name, req.MemberID, known.Incarnation, req.Incarnation, hintFor(ErrOlderCopy))}
}

// configure adds the keeper to raft's configuration or updates its address.
func (n *Node) configure(ctx context.Context, req api.KeeperJoinRequest) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.ApplyTimeout)
	defer cancel()
	if err := n.afterTransfer(ctx); err != nil {
		return err
	}
	id, address := raft.ServerID(req.MemberID), raft.ServerAddress(req.Address)
	server, member := find(n.configuration(), id)
	var change raft.Future
	switch {
	case member && server.Address == address:
		return nil
	case member && server.Suffrage == raft.Voter:
		change = n.raft.AddVoter(id, address, 0, untilDeadline(ctx, enqueueTimeout))
	default:
		change = n.raft.AddNonvoter(id, address, 0, untilDeadline(ctx, enqueueTimeout))
	}
	if err := n.await(ctx, change); err != nil {
		return n.configurationError(err)
	}
	what := "a keeper joined, as a non-voter"
	if member {
		what = "a keeper has a new address"
	}
	n.log.Info(what, "name", req.Name, "member", req.MemberID, "address", req.Address)
	return nil
}

// configurationError maps the error of a membership change to an API error.
func (n *Node) configurationError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost):
		return n.notLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return api.Errorf(api.Busy, "the members cannot be changed now: %v", err)
	}
	return api.Errorf(api.NotReady, "change the members: %v", err)
}

// enrol writes the keeper's record, if it differs.
func (n *Node) enrol(ctx context.Context, proof Proof, req api.KeeperJoinRequest) error {
	record := fsm.RegisterMember{
		ID: req.MemberID, Name: req.Name, Address: req.Address, HTTP: req.HTTP, Version: req.Version, FeatureLevel: req.FeatureLevel, Incarnation: req.Incarnation,
	}
	if known := n.State().Member(req.MemberID); known != nil && *known == fsm.Member(record) {
		return nil
	}
	result, err := n.ProposeInTerm(ctx, proof.Term, fsm.Header{}, &record)
	if err != nil {
		return fmt.Errorf("register keeper %s: %w", req.Name, err)
	}
	return refused(result)
}

// refused is the error of a command that the state machine refused.
func refused(r fsm.Result) error {
	if r.Code == 0 {
		return nil
	}
	return api.Errorf(api.Code(r.Code), "%s", r.Msg)
}

// RemoveMember permanently removes a keeper, given by id, name or address. A
// leader that is asked to remove itself hands leadership over and answers
// NotLeader. The retry then reaches its successor.
func (n *Node) RemoveMember(ctx context.Context, who string) error {
	proof, err := n.prove(ctx, true) // settles any membership change in doubt
	if err != nil {
		return err
	}
	id, err := n.resolve(who)
	if err != nil {
		return err
	}
	if string(id) == n.ID() {
		if err := n.abdicate(ctx); err != nil {
			return fmt.Errorf("remove the leader: %w", err)
		}
		return n.notLeader()
	}
	if err := n.group.lock(ctx); err != nil {
		return err
	}
	defer n.group.unlock()
	if err := n.canSpare(ctx, id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.ApplyTimeout)
	defer cancel()
	if err := n.afterTransfer(ctx); err != nil {
		return err
	}
	if err := n.await(ctx, n.raft.RemoveServer(id, 0, untilDeadline(ctx, enqueueTimeout))); err != nil {
		return n.configurationError(err)
	}
	n.log.Info("removed a member", "member", id)
	return n.forget(ctx, proof.Term, string(id))
}

// canSpare refuses a removal unless a majority of the remaining voters is
// reachable. Otherwise the group would stop and could not undo the change.
func (n *Node) canSpare(ctx context.Context, id raft.ServerID) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	left, reached := 0, 0
	for _, s := range n.configuration().Servers {
		switch {
		case s.Suffrage != raft.Voter || s.ID == id:
		case string(s.ID) == n.ID():
			left, reached = left+1, reached+1
		default:
			left++
			if status, err := n.statusOf(ctx, s.ID); err == nil && status.MemberID == string(s.ID) && status.ClusterID == n.ClusterID() {
				reached++
			}
		}
	}
	if reached < left/2+1 {
		return api.Errorf(api.NotReady, "without it %d of %d voters would be reachable, too few to go on: bring the others back first", reached, left)
	}
	return nil
}

// forget drops the record of a member that is not in the configuration.
func (n *Node) forget(ctx context.Context, term uint64, id string) error {
	result, err := n.ProposeInTerm(ctx, term, fsm.Header{}, &fsm.RemoveMember{ID: id})
	if err != nil {
		return err
	}
	if result.Code == fsm.CodeKeyMissing {
		return nil
	}
	return refused(result)
}

// strangers are recorded members that raft's configuration does not have.
func strangers(config raft.Configuration, state *fsm.State) []string {
	var ids []string
	for _, m := range state.Members() {
		if !slices.ContainsFunc(config.Servers, func(s raft.Server) bool { return string(s.ID) == m.ID }) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
