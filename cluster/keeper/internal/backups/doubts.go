package backups

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// doubtsAgain is the time after which an agent gets the same periods again, in case its repository has changed unseen.
const doubtsAgain = 15 * time.Minute

// doubter has the agents record the doubted backups during one term. Each agent with a repository gets the order, so
// that the record needs no particular one.
type doubter struct {
	env  *feature.Env
	busy sync.Map // by datasource
	last sync.Map // of attempt, by datasource
}

// look starts the orders that are due. A new backup makes them due, because it may have begun within a period.
func (d *doubter) look(ctx context.Context, orders *sync.WaitGroup, state *fsm.State, g *fsm.HostGroup) {
	doubts := fsm.VerificationOf(state, g).Doubts
	if len(doubts) == 0 || g.Removed {
		return
	}
	primary, _ := d.env.Agents.Beat(g.Primary())
	for _, address := range g.Datasources {
		beat, fresh := d.env.Agents.Beat(address)
		if !fresh || !beat.Tasks.CanBackup || beat.Archive.Policy == "" { // an older agent reports no policy
			continue
		}
		id := fmt.Sprint(doubts, beat.Archive.Policy, primary.Archive.BaseStartedMS)
		stored, _ := d.last.Load(address)
		last, _ := stored.(attempt)
		if age := time.Since(last.at); last.id == id && (age < retryAfter || last.problem == "" && age < doubtsAgain) {
			continue
		}
		if _, taken := d.busy.LoadOrStore(address, true); taken {
			continue
		}
		orders.Go(func() {
			defer d.busy.Delete(address)
			next := attempt{id: id, at: time.Now()}
			if err := d.order(ctx, g, address); err != nil {
				next.problem = err.Error()
				if last.problem == "" && ctx.Err() == nil {
					d.env.Log.Warn("an agent cannot record which backups may have wrong rows", "datasource", address, "error", err)
				}
			}
			d.last.Store(address, next)
		})
	}
}

func (d *doubter) order(ctx context.Context, g *fsm.HostGroup, address string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*orderTimeout)
	defer cancel()
	state, err := d.env.Store.Linearizable(ctx) // a former leader may not know that a period has ended
	if err != nil {
		return err
	}
	order := api.BackupDoubts{HostGroup: g.Name}
	for _, p := range fsm.VerificationOf(state, g).Doubts {
		order.Periods = append(order.Periods, api.DoubtPeriod{Address: p.Address, FromMS: p.From / 1e6, UntilMS: p.Until / 1e6})
	}
	return d.env.Agents.Order(ctx, address, api.DoubtBackups, order, nil)
}
