package keeper

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/wait"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// pushes allows one delivery per proxy at a time, and paces background retries.
type pushes struct {
	mu     sync.Mutex
	busy   map[string]bool
	failed map[string]failedPush
}

// failedPush is the last delivery to a proxy, when it failed.
type failedPush struct {
	at     time.Time
	config string // the refused version; empty when the proxy did not answer
}

func newPushes() *pushes {
	return &pushes{busy: map[string]bool{}, failed: map[string]failedPush{}}
}

const (
	// pushRetry is the pause after a failed background delivery.
	pushRetry = 5 * time.Second
	// pushTurn is how often a waiting delivery checks for its turn.
	pushTurn = 10 * time.Millisecond
	// maxDeliveries limits one push's concurrent deliveries, because each holds a copy of the configuration.
	maxDeliveries = 64
	// refusalKept is the time until a proxy is offered a refused version again.
	refusalKept = time.Hour
)

// begin claims the proxy. It fails during another delivery. A background claim also fails within pushRetry of a failure.
func (p *pushes) begin(key string, background bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f, ok := p.failed[key]; p.busy[key] || (background && ok && time.Since(f.at) < pushRetry) {
		return false
	}
	p.busy[key] = true
	return true
}

// end releases the proxy. refused names the refused version, if any.
func (p *pushes) end(key, refused string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.busy, key)
	maps.DeleteFunc(p.failed, func(_ string, f failedPush) bool { return time.Since(f.at) > refusalKept })
	if delete(p.failed, key); err != nil {
		p.failed[key] = failedPush{time.Now(), refused}
	}
}

// wasRefused reports whether the proxy refused that configuration last, within refusalKept.
func (p *pushes) wasRefused(key, config string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.failed[key]
	return f.config == config && time.Since(f.at) <= refusalKept
}

// delivery is the result of a push to one proxy.
type delivery struct {
	ack     api.ProxyAck
	refused bool // the proxy answered with a refusal
}

// deliver pushes the live version to the proxies, and waits for their answers or the timeout. In a rollback, of names the
// restored version.
func (k *Keeper) deliver(ctx context.Context, term uint64, cluster, id, of string, waitMS int64) []delivery {
	ctx, cancel := context.WithTimeout(ctx, waitFor(waitMS))
	defer cancel()
	rows := k.roster.Active(k.cfg.Store.State(), cluster)
	list := make([]delivery, len(rows))
	slots := make(chan struct{}, maxDeliveries)
	var all sync.WaitGroup
	for i, row := range rows {
		slots <- struct{}{} // each ends with ctx
		all.Go(func() {
			list[i] = k.deliverTo(ctx, term, row, id, of)
			<-slots
		})
	}
	all.Wait()
	return list
}

// deliverTo waits for its turn with the proxy.
func (k *Keeper) deliverTo(ctx context.Context, term uint64, row *fsm.Proxy, id, of string) delivery {
	key := fleet.ProxyKey(row.Cluster, row.ID)
	d := delivery{ack: api.ProxyAck{ID: row.ID}}
	if row.ConfVersion == id && row.ConfError == "" {
		d.ack.Applied = true
		return d
	}
	if !k.conns.HasProxy(row) {
		d.ack.Error = "not connected: it takes the configuration when it comes back"
		return d
	}
	for !k.pushes.begin(key, false) {
		if wait.Sleep(ctx, pushTurn); ctx.Err() != nil {
			d.ack.Error = "no answer yet: another delivery is under way"
			return d
		}
	}
	refused, err := k.pushTo(ctx, term, row, id, of)
	k.pushes.end(key, refused, err)
	switch {
	case err == nil:
		d.ack.Applied = true
		return d
	case refused != "":
		d.ack.Error, d.refused = err.Error(), true
	default:
		d.ack.Error = "no answer yet: " + err.Error()
	}
	k.log.Warn("a proxy did not take the configuration", "cluster", row.Cluster, "proxy", row.ID, "config", id, "error", err)
	return d
}

// pushTo pushes version id, if still live, to one proxy and records the answer. refusal is id when the proxy refuses.
// After any other error the proxy's next heartbeat reports its version.
func (k *Keeper) pushTo(ctx context.Context, term uint64, row *fsm.Proxy, id, of string) (refusal string, err error) {
	live := k.cfg.Store.State().LiveConfig(row.Cluster)
	if live == nil || live.ConfigID != id {
		return "", api.Errorf(api.Cancelled, "version %s of cluster %s was replaced", id, row.Cluster)
	}
	order, cancel := context.WithTimeout(ctx, k.cfg.PushTimeout)
	defer cancel()
	err = k.giveConfig(order, row, live, of)
	if err != nil && !fleet.Refused(err) {
		return "", err
	}
	ack := &fsm.AckConfig{Cluster: row.Cluster, ID: row.ID, Incarnation: row.Incarnation, ConfigID: id}
	if err != nil {
		refusal = id
		ack.ConfigID, ack.Error = row.ConfVersion, err.Error()
		if now := k.cfg.Store.State().Proxy(row.Cluster, row.ID); now != nil {
			ack.ConfigID = now.ConfVersion
		}
	}
	// Bound to this term, because another leader may have pushed a later version.
	if ackErr := propose.InTerm(ctx, k.env, term, ack); ackErr != nil {
		k.log.Debug("an acknowledgement was not recorded, the proxy's heartbeat repeats it", "proxy", row.ID, "error", ackErr)
	}
	return refusal, err
}

// giveConfig pushes a version. A rollback tries RollbackConfig first. A proxy that has not kept the older version answers
// NothingToUndo and gets PushConfig.
func (k *Keeper) giveConfig(ctx context.Context, row *fsm.Proxy, version *fsm.Config, of string) error {
	if of != "" {
		body := api.RollbackConfigRequest{ConfigID: of, NewConfigID: version.ConfigID}
		if err := k.conns.OrderProxy(ctx, row, api.RollbackConfig, nil, body, nil); err == nil || !fleet.Refused(err) {
			return err
		}
	}
	return k.conns.OrderProxy(ctx, row, api.PushConfig, nil, api.PushConfigRequest{ConfigID: version.ConfigID, Content: string(conf.ForProxies(version.Content))}, nil)
}

// pushInBackground gives the live version to a proxy whose heartbeat shows
// another one.
func (k *Keeper) pushInBackground(cluster, id string) {
	key := fleet.ProxyKey(cluster, id)
	if !k.pushes.begin(key, true) {
		return
	}
	if !k.background(func(ctx context.Context, term uint64) {
		var refused string
		var err error
		state := k.cfg.Store.State()
		if row, live := state.Proxy(cluster, id), state.LiveConfig(cluster); row != nil && live != nil {
			if refused, err = k.pushTo(ctx, term, row, live.ConfigID, ""); err != nil && ctx.Err() == nil {
				k.log.Warn("a proxy did not take the live configuration", "cluster", cluster, "proxy", id, "config", live.ConfigID, "error", err)
			}
		}
		k.pushes.end(key, refused, err)
	}) {
		k.pushes.end(key, "", nil)
	}
}

// activateInBackground orders an unlisted proxy to register again.
func (k *Keeper) activateInBackground(cluster, id string) {
	key := fleet.ProxyKey(cluster, id)
	if !k.pushes.begin(key, true) {
		return
	}
	if !k.background(func(ctx context.Context, _ uint64) {
		ctx, cancel := context.WithTimeout(ctx, k.cfg.PushTimeout)
		defer cancel()
		err := k.conns.OrderProxy(ctx, &fsm.Proxy{Cluster: cluster, ID: id}, api.ActivateProxy, nil, api.ActivateProxyRequest{}, nil)
		k.pushes.end(key, "", err)
		if err != nil && ctx.Err() == nil {
			k.log.Warn("a proxy could not be activated", "cluster", cluster, "proxy", id, "error", err)
		}
	}) {
		k.pushes.end(key, "", nil)
	}
}

// waitFor bounds a wait that a request named in milliseconds.
func waitFor(ms int64) time.Duration {
	switch wait := time.Duration(ms) * time.Millisecond; {
	case wait <= 0:
		return 10 * time.Second
	case wait > 10*time.Minute:
		return 10 * time.Minute
	default:
		return wait
	}
}

// offer pushes the live version to a proxy whose heartbeat shows another, unless the proxy has refused that version.
func (k *Keeper) offer(row *fsm.Proxy, beat api.ProxyHeartbeatRequest) {
	live := k.cfg.Store.State().LiveConfig(row.Cluster)
	if live != nil && beat.ConfVersion != live.ConfigID && (beat.ConfError == "" || !k.pushes.wasRefused(fleet.ProxyKey(row.Cluster, row.ID), live.ConfigID)) {
		k.pushInBackground(row.Cluster, row.ID)
	}
}
