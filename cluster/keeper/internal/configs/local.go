package configs

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// localWait is how long a push waits for the local proxies, so that they have a new password before the servers demand it.
const localWait = 2 * time.Second

// deliverToLocals gives a version to the local proxies that run. Their refusals are recorded, and undo nothing (R46).
func (pub *Publisher) deliverToLocals(ctx context.Context, term uint64, cluster, id, of string) {
	ctx, cancel := context.WithTimeout(ctx, localWait)
	defer cancel()
	slots := make(chan struct{}, maxDeliveries)
	var all sync.WaitGroup
	for _, row := range pub.Env.Store.State().AllProxies(cluster) {
		if !row.IsLocal() || row.Status == fsm.StatusUnreg || pub.Presence.Proxy(row).Silent {
			continue
		}
		slots <- struct{}{} // each ends with ctx
		all.Go(func() {
			pub.deliverTo(ctx, term, row, id, of)
			<-slots
		})
	}
	all.Wait()
}

// mayHave keeps a version with literal passwords from a local proxy. Every other version has only references.
func (pub *Publisher) mayHave(local bool, version *fsm.Config) error {
	if !local || !pub.Dev {
		return nil
	}
	if _, err := conf.Parse(version.Content, conf.Options{}); err != nil {
		return api.Errorf(api.Forbidden, "version %s has a literal password, which a local proxy may not read: use references", version.ConfigID)
	}
	return nil
}
