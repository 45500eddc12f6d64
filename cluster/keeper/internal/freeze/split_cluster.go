package freeze

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	rivalLook = time.Second   // between questions to the keepers of another group
	rivalTTL  = 3 * rivalLook // how long an answer counts
	rivalAsk  = rivalLook / 2 // timeout of one question
	maxRivals = 16            // keepers that are asked
)

// foreignClaims holds the host groups that another keeper group serves too, as after a recovery while the old keepers still run.
// Proxies and agents carry stamps across only when they change sides, so the keepers ask each other.
type foreignClaims struct {
	mu   sync.Mutex
	seen map[string]foreignClaim // by host group
}

type foreignClaim struct {
	keeper api.ForeignKeeper
	at     time.Time
}

// serves returns the foreign keeper that recently claimed a host group.
func (r *foreignClaims) serves(group string) (api.ForeignKeeper, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found, ok := r.seen[group]
	return found.keeper, ok && time.Since(found.at) < rivalTTL
}

func (r *foreignClaims) note(group string, keeper api.ForeignKeeper) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		r.seen = make(map[string]foreignClaim)
	}
	r.seen[group] = foreignClaim{keeper, time.Now()}
}

// watchRivals polls foreign keepers for their stamps. A higher stamp freezes the host group here (R25), so the keeper
// group that thawed last serves.
func (f *Freezer) watchRivals(ctx context.Context) {
	tick := time.NewTicker(rivalLook)
	defer tick.Stop()
	for {
		foreign := f.Foreign()
		var asking sync.WaitGroup
		for _, keeper := range foreign[:min(len(foreign), maxRivals)] {
			asking.Go(func() {
				if err := f.askRival(ctx, keeper); err != nil && ctx.Err() == nil {
					f.Env.Log.Debug("cannot ask a keeper of another group for its fencing tokens", "address", keeper.Address, "error", err)
				}
			})
		}
		asking.Wait()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (f *Freezer) askRival(ctx context.Context, keeper api.ForeignKeeper) error {
	asking, cancel := context.WithTimeout(ctx, rivalAsk)
	defer cancel()
	var answer api.KeeperStampsAnswer
	if err := rpc.Call(asking, rpc.To(f.Env.CallAt, keeper.Address), api.KeeperStamps, nil, struct{}{}, &answer); err != nil {
		return err
	}
	state := f.Env.Store.State()
	if answer.ClusterID == "" || answer.ClusterID == state.ClusterID() {
		return nil
	}
	keeper.ClusterID = answer.ClusterID
	for _, g := range state.Groups() {
		served := answer.Groups[g.Name]
		if !slices.ContainsFunc(served.Datasources, func(address string) bool { return slices.Contains(g.Datasources, address) }) {
			continue // another fleet's host group with the same name
		}
		f.foreignClaims.note(g.Name, keeper)
		if err := f.Heard(ctx, g.Name, served.Stamp, fmt.Sprintf("keeper %s of cluster %s", keeper.Address, keeper.ClusterID)); err != nil {
			return err
		}
	}
	return nil
}

// keeperStamps returns the stamps of all host groups that are not frozen. Those of a suspended copy would freeze the original.
func (f *Freezer) keeperStamps(context.Context, *rpc.Request[struct{}]) (api.KeeperStampsAnswer, error) {
	state := f.Env.Store.State()
	answer := api.KeeperStampsAnswer{ClusterID: state.ClusterID(), Groups: make(map[string]api.ServedGroup)}
	for _, g := range state.Groups() {
		if !g.IsFrozen() && !fsm.Suspended(state) {
			answer.Groups[g.Name] = api.ServedGroup{Stamp: fleet.StampOf(state, g), Datasources: g.Datasources}
		}
	}
	return answer, nil
}
