package configs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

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

// delivery is the result of a push to one proxy.
type delivery struct {
	ack     api.ProxyAck
	refused bool // the proxy answered with a refusal
}

// deliver pushes the live version to the proxies, and waits for their answers or the timeout. In a rollback, of names the
// restored version.
func (pub *Publisher) deliver(ctx context.Context, term uint64, cluster, id, of string, waitMS int64) []delivery {
	ctx, cancel := context.WithTimeout(ctx, waitFor(waitMS))
	defer cancel()
	rows := pub.Voters.Active(pub.Env.Store.State(), cluster)
	list := make([]delivery, len(rows))
	slots := make(chan struct{}, maxDeliveries)
	var all sync.WaitGroup
	all.Go(func() { pub.deliverToLocals(ctx, term, cluster, id, of) })
	for i, row := range rows {
		slots <- struct{}{} // each ends with ctx
		all.Go(func() {
			list[i] = pub.deliverTo(ctx, term, row, id, of)
			<-slots
		})
	}
	all.Wait()
	return list
}

// deliverTo pushes a version to one proxy, after any other delivery to that proxy has ended.
func (pub *Publisher) deliverTo(ctx context.Context, term uint64, row *fsm.Proxy, id, of string) delivery {
	key := fleet.ProxyKey(row.Cluster, row.ID)
	d := delivery{ack: api.ProxyAck{ID: row.ID}}
	if row.ConfVersion == id && row.ConfError == "" {
		d.ack.Applied = true
		return d
	}
	if !pub.Connections.HasProxy(row) {
		d.ack.Error = "not connected: it takes the configuration when it comes back"
		return d
	}
	for !pub.pushes.begin(key, false) {
		if !wait.Sleep(ctx, pushTurn) {
			d.ack.Error = "no answer yet: another delivery is under way"
			return d
		}
	}
	refused, err := pub.pushTo(ctx, term, row, id, of)
	pub.pushes.end(key, refused, err)
	switch {
	case err == nil:
		d.ack.Applied = true
		return d
	case refused != "":
		d.ack.Error, d.refused = err.Error(), true
	default:
		d.ack.Error = "no answer yet: " + err.Error()
	}
	pub.Env.Log.Warn("a proxy did not take the configuration", "cluster", row.Cluster, "proxy", row.ID, "config", id, "error", err)
	return d
}

// pushTo pushes version id, if still live, to one proxy and records the answer. refusal is id when the proxy refuses.
// After any other error the proxy's next heartbeat reports its version.
func (pub *Publisher) pushTo(ctx context.Context, term uint64, row *fsm.Proxy, id, of string) (refusal string, err error) {
	live := pub.Env.Store.State().LiveConfig(row.Cluster)
	if live == nil || live.ConfigID != id {
		return "", api.Errorf(api.Cancelled, "version %s of cluster %s was replaced", id, row.Cluster)
	}
	attempt, cancel := context.WithTimeout(ctx, pub.Times.PushTimeout)
	defer cancel()
	err = pub.giveConfig(attempt, row, live, of)
	if err != nil && !fleet.Refused(err) {
		return "", err
	}
	ack := &fsm.AckConfig{Cluster: row.Cluster, ID: row.ID, Incarnation: row.Incarnation, ConfigID: id}
	if err != nil {
		refusal = id
		ack.ConfigID, ack.Error = row.ConfVersion, err.Error()
		if now := pub.Env.Store.State().Proxy(row.Cluster, row.ID); now != nil {
			ack.ConfigID = now.ConfVersion
		}
	}
	// Bound to this term, because another leader may have pushed a later version.
	if ackErr := propose.InTerm(ctx, pub.Env, term, ack); ackErr != nil {
		pub.Env.Log.Debug("an acknowledgement was not recorded, the proxy's heartbeat repeats it", "proxy", row.ID, "error", ackErr)
	}
	return refusal, err
}

// giveConfig pushes a version. A rollback tries RollbackConfig first. A proxy that has not kept the older version answers
// NothingToUndo and gets PushConfig.
func (pub *Publisher) giveConfig(ctx context.Context, row *fsm.Proxy, version *fsm.Config, of string) error {
	if err := pub.mayHave(row.IsLocal(), version); err != nil {
		return err
	}
	kept := configOf(pub.Env.Store.State(), row.Cluster, of)
	if kept != nil && kept.Digest == version.Digest { // after a move, the proxy's copy has the former address
		body := api.RollbackConfigRequest{ConfigID: of, NewConfigID: version.ConfigID}
		if err := pub.Connections.OrderProxy(ctx, row, api.RollbackConfig, nil, body, nil); err == nil || !fleet.Refused(err) {
			return err
		}
	}
	return pub.Connections.OrderProxy(ctx, row, api.PushConfig, nil, api.PushConfigRequest{ConfigID: version.ConfigID, Content: string(conf.ForProxies(version.Content))}, nil)
}

// pushInBackground gives the live version to a proxy whose heartbeat shows
// another one.
func (pub *Publisher) pushInBackground(cluster, id string) {
	key := fleet.ProxyKey(cluster, id)
	if !pub.pushes.begin(key, true) {
		return
	}
	if !pub.Background(func(ctx context.Context, term uint64) {
		var refused string
		var err error
		state := pub.Env.Store.State()
		if row, live := state.Proxy(cluster, id), state.LiveConfig(cluster); row != nil && live != nil {
			if refused, err = pub.pushTo(ctx, term, row, live.ConfigID, ""); err != nil && ctx.Err() == nil {
				pub.Env.Log.Warn("a proxy did not take the live configuration", "cluster", cluster, "proxy", id, "config", live.ConfigID, "error", err)
			}
		}
		pub.pushes.end(key, refused, err)
	}) {
		pub.pushes.end(key, "", nil)
	}
}

// Activate orders an unlisted proxy to register again.
func (pub *Publisher) Activate(cluster, id string) {
	key := fleet.ProxyKey(cluster, id)
	if !pub.pushes.begin(key, true) {
		return
	}
	if !pub.Background(func(ctx context.Context, _ uint64) {
		ctx, cancel := context.WithTimeout(ctx, pub.Times.PushTimeout)
		defer cancel()
		err := pub.Connections.OrderProxy(ctx, &fsm.Proxy{Cluster: cluster, ID: id}, api.ActivateProxy, nil, api.ActivateProxyRequest{}, nil)
		pub.pushes.end(key, "", err)
		if err != nil && ctx.Err() == nil {
			pub.Env.Log.Warn("a proxy could not be activated", "cluster", cluster, "proxy", id, "error", err)
		}
	}) {
		pub.pushes.end(key, "", nil)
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

// Offer pushes the live version to a proxy whose heartbeat shows another, unless the proxy has refused that version.
func (pub *Publisher) Offer(row *fsm.Proxy, beat api.ProxyHeartbeatRequest) {
	live := pub.Env.Store.State().LiveConfig(row.Cluster)
	if live != nil && beat.ConfVersion != live.ConfigID && (beat.ConfError == "" || !pub.pushes.wasRefused(fleet.ProxyKey(row.Cluster, row.ID), live.ConfigID)) {
		pub.pushInBackground(row.Cluster, row.ID)
	}
}

// deliverOrUndo delivers a published version to the proxies. With undo, a refusal restores the previous content, unless another
// version was published meanwhile. For a replaced version it only reports the outcome.
func (pub *Publisher) deliverOrUndo(ctx context.Context, term uint64, cluster, id, author string, waitMS int64, undo bool) api.ConfigPushAnswer {
	answer := api.ConfigPushAnswer{ConfigID: id, Cluster: cluster, Proxies: []api.ProxyAck{}}
	state := pub.Env.Store.State()
	version, live := configOf(state, cluster, id), state.LiveConfig(cluster)
	if version == nil || live == nil || live.ConfigID != id {
		answer.Proxies, answer.RolledBack = acks(state, cluster, id), undoneBy(state, cluster, id)
		return answer
	}
	refusedBy := ""
	for _, d := range pub.deliver(ctx, term, cluster, id, version.Of, waitMS) {
		answer.Proxies = append(answer.Proxies, d.ack)
		if d.refused {
			refusedBy = d.ack.ID
		}
	}
	if refusedBy == "" || !undo || ctx.Err() != nil {
		return answer
	}
	undone, _, err := pub.publish(ctx, &wire.Request{}, func(state *fsm.State) (draft, error) {
		target := before(state, cluster, id)
		if target == nil {
			return draft{}, api.Errorf(api.KeyMissing, "there is no version before %s", id)
		}
		content, err := rollbackContent(state, target)
		if err != nil {
			return draft{}, err
		}
		e, err := pub.draftOf(target, content, author, phrase.ConfigRefused(id))
		e.expect, e.undo = id, true
		return e, err
	})
	if err != nil {
		pub.Env.Log.Error("a configuration that a proxy refused stays live: it could not be rolled back",
			"cluster", cluster, "config", id, "proxy", refusedBy, "error", err)
		answer.RolledBack = undoneBy(pub.Env.Store.State(), cluster, id)
		return answer
	}
	pub.Env.Log.Warn("a configuration was rolled back: a proxy refused it", "cluster", cluster, "config", id, "proxy", refusedBy, "by", undone)
	answer.RolledBack = undone
	pub.deliverOrUndo(ctx, term, cluster, undone, author, waitMS, false)
	return answer
}

// undoneBy returns the version that replaced the refused version id, or "".
func undoneBy(state *fsm.State, cluster, id string) string {
	versions := state.Configs(cluster)
	i := slices.IndexFunc(versions, func(v *fsm.Config) bool { return v.ConfigID == id })
	if i >= 0 && i+1 < len(versions) && versions[i+1].Of != "" && phrase.IsConfigRefused(versions[i+1].Comment, id) {
		return versions[i+1].ConfigID
	}
	return ""
}
