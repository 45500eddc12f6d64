package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	roundPause = 250 * time.Millisecond // shortest pause between tries to become a member; the longest is twice this
	idlePause  = time.Second            // between checks of this node's record
	takenPause = 3 * time.Second        // between tries of a keeper that awaits a removal; the leader logs each
	silence    = 6                      // election timeouts without a leader before a member asks whether it was removed
	askTimeout = time.Second            // for one request to one keeper
	joinBudget = 5 * time.Second        // timeout of a Join, which is longer because the leader commits entries for it
	maxHops    = 5                      // NotLeader hints that a join follows
	askerTTL   = 10 * time.Second       // how long a fresh keeper that asked is counted
	maxAskers  = 64
)

var (
	// errWaiting means that a starting keeper only waits for the others.
	errWaiting = errors.New("not all keepers are there")
	// errElsewhere means that only another group answers. The keeper keeps
	// running: its own group may be down or at other addresses.
	errElsewhere = errors.New("no keeper of this member's group answers")
)

// group is a node's state of joining and of changing members.
type group struct {
	mu      sync.Mutex
	problem error // why it is not a member yet
	askers  map[string]asker
	joining chan struct{} // the lock for membership changes
	cleared clearances
}

// lock waits for the right to change the members.
func (g *group) lock(ctx context.Context) error {
	select {
	case g.joining <- struct{}{}:
		return nil
	case <-ctx.Done():
		return api.Errorf(api.Busy, "the members are being changed by another request")
	}
}

func (g *group) unlock() { <-g.joining }

// asker is a fresh keeper that asked this one.
type asker struct {
	name, address string
	expect        int
	seen          time.Time
}

func (g *group) currentProblem() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.problem
}

// setProblem records why the node is not a member, and reports whether the
// reason is new.
func (g *group) setProblem(err error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	news := err != nil && (g.problem == nil || g.problem.Error() != err.Error())
	g.problem = err
	return news
}

// WaitReady waits until the node is ready. When ctx ends first, the error says
// what it waited for.
func (n *Node) WaitReady(ctx context.Context) error {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := n.Ready()
		if err == nil {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for the keeper to be ready: %w: %w", ctx.Err(), err)
		case <-n.dead:
			return n.stopped()
		}
	}
}

// membershipLoop makes the node a member and keeps its record current, so every
// start can use the same configuration. A fresh node bootstraps or joins. A
// member announces itself when its record differs, and inquires after a long
// time without a leader.
func (n *Node) membershipLoop(ctx context.Context) {
	n.stopIfCopy(ctx)
	led := time.Now()    // when a leader was last known
	looked := time.Now() // when this leader last looked for another group
	for ctx.Err() == nil {
		if n.Leader().ID != "" {
			led = time.Now()
		}
		pause := roundPause + rand.N(roundPause)
		var err error
		switch {
		case n.fresh():
			err = n.enter(ctx)
			if e, ok := errors.AsType[*api.Error](err); ok && e.Data == placeTaken && n.cfg.AwaitRemoval {
				pause, err = takenPause, errors.New(e.Msg) // without the code, which would stop this keeper
			}
		case !n.recorded():
			err = n.announce(ctx)
		case time.Since(led) > silence*n.cfg.Timing.Election && n.cfg.Peers != nil:
			pause, err = idlePause, n.inquire(ctx)
		case n.IsLeader() && n.cfg.Peers != nil && time.Since(looked) > foreignLook:
			n.sweep(ctx, n.cfg.Join) // records foreign keepers
			looked = time.Now()
		default:
			pause = idlePause
		}
		// A removal revokes the keeper's key, so no other answer reaches it. The silence leaves time to enrol with a new token.
		if errors.Is(err, &api.Error{Code: api.Revoked}) && !n.fresh() && time.Since(led) > silence*n.cfg.Timing.Election {
			err = api.Errorf(api.Forbidden, "keeper %s has lost its identity: it was removed, or revoked. "+
				"Run `zerokeeper reset`, and give it a join file, to let it join as a new member", n.cfg.Name)
		}
		if err = n.judgeRefusal(err); err != nil {
			n.fail(err)
			return
		}
		wait.Sleep(ctx, pause)
	}
}

// fresh reports whether this node's log is empty.
func (n *Node) fresh() bool { return n.raft.LastIndex() == 0 }

// judgeRefusal returns err if the group refused this member permanently. It
// records any other error as the current problem.
func (n *Node) judgeRefusal(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.Forbidden {
		if e.Data == originalAnswers {
			n.condemn(ErrOlderCopy, e.Msg)
		}
		n.older(e.Data)
	}
	if errors.Is(err, &api.Error{Code: api.ForeignCluster}) {
		err = fmt.Errorf("%w: %w", errElsewhere, err)
	}
	if errors.Is(err, api.ErrForbidden) || errors.Is(err, api.ErrBadRequest) || errors.Is(err, ErrDirectory) {
		return fmt.Errorf("the group refuses this keeper: %w", err)
	}
	if n.ctx.Err() != nil {
		return nil
	}
	switch news := n.group.setProblem(err); {
	case !news:
	case errors.Is(err, errElsewhere):
		n.log.Error("only another group answers", "reason", err)
	case n.fresh() && errors.Is(err, errWaiting):
		n.log.Info("waiting for the other keepers", "reason", err)
	case n.fresh():
		n.log.Error("cannot become a member of a group yet, trying on", "reason", err)
	}
	return nil
}

// record is what the group should know of this node.
func (n *Node) record() fsm.Member {
	id := n.stores.identity.get()
	return fsm.Member{
		ID:          id.MemberID,
		Name:        id.Name,
		Address:     n.cfg.Advertise,
		HTTP:        n.cfg.HTTPAdvertise,
		Version:     n.cfg.Version,
		Incarnation: id.Incarnation,

		FeatureLevel: n.cfg.FeatureLevel,
	}
}

// recorded reports whether the group's record of this node is current.
func (n *Node) recorded() bool {
	own := n.record()
	server, ok := find(n.configuration(), raft.ServerID(own.ID))
	known := n.State().Member(own.ID)
	if !ok || string(server.Address) != own.Address || known == nil {
		return false
	}
	return *known == own
}

// joinRequest introduces this node to the leader.
func (n *Node) joinRequest() api.KeeperJoinRequest {
	own := n.record()
	return api.KeeperJoinRequest{
		MemberID:    own.ID,
		Name:        own.Name,
		Address:     own.Address,
		HTTP:        own.HTTP,
		Version:     own.Version,
		ClusterID:   n.ClusterID(),
		Incarnation: own.Incarnation,

		FeatureLevel: own.FeatureLevel,
	}
}

// announce sends this node's record to the leader. Without a leader it asks the
// join addresses, which also exchanges current addresses.
func (n *Node) announce(ctx context.Context) error {
	if n.IsLeader() {
		return n.HandleJoin(ctx, n.joinRequest())
	}
	if leader := n.Leader(); leader.ID != "" && n.cfg.Peers != nil {
		return n.joinVia(ctx, leader.Address)
	}
	seen := n.sweep(ctx, n.cfg.Join)
	if id := n.ClusterID(); id != "" && len(seen.clusters) > 0 && !seen.clusters[id] {
		return elsewhere(id, seen)
	}
	if seen.leader != "" {
		return n.joinVia(ctx, seen.leader)
	}
	return cmp.Or(seen.revoked, errors.New("no leader is known to announce this keeper to"))
}

func elsewhere(id string, seen sweep) error {
	return fmt.Errorf("%w: its directory is of cluster %s, and those that answer are of %v. Start the others; to join that cluster instead, run `zerokeeper reset` first", errElsewhere, id, keys(seen.clusters))
}

// inquire introduces this member to a leader that it does not hear. raft never
// informs a member that was removed during a partition. The leader proves its
// leadership before it answers, so a refusal is authoritative.
func (n *Node) inquire(ctx context.Context) error {
	addresses := slices.Clone(n.cfg.Join)
	for _, s := range n.configuration().Servers {
		if address := n.book.address(s.ID); !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	seen := n.sweep(ctx, addresses)
	if id := n.ClusterID(); len(seen.clusters) > 0 && !seen.clusters[id] {
		return elsewhere(id, seen)
	}
	if seen.leader == "" {
		return cmp.Or(seen.revoked, errors.New("no keeper of the group that answers knows a leader"))
	}
	return n.joinVia(ctx, seen.leader)
}

// joinVia sends a join request to address and follows hints to the leader.
func (n *Node) joinVia(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, joinBudget)
	defer cancel()
	var err error
	for range maxHops {
		err = n.cfg.Peers.Join(ctx, address, n.joinRequest())
		next, ok := leaderIn(err)
		if !ok || next == address {
			return err
		}
		address = next
	}
	return err
}

// leaderIn is the leader's address that a NotLeader error names.
func leaderIn(err error) (string, bool) {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != api.NotLeader {
		return "", false
	}
	var hint api.LeaderHint
	if json.Unmarshal([]byte(e.Data), &hint) != nil || checkAddress(hint.Address) != nil {
		return "", false
	}
	return hint.Address, true
}

// learnLoop writes the group's id into the identity file as soon as the state
// has it.
func (n *Node) learnLoop(ctx context.Context) {
	for {
		changed := n.Changed()
		if id := n.State().ClusterID(); id != "" {
			if err := n.stores.identity.learn(id); err != nil {
				n.fail(err)
				return
			}
			n.group.setProblem(nil)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
