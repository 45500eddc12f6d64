package monitor

import (
	"context"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/exchange"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/remotewrite"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Config holds the operator's settings. The zero Config is valid.
// New fills in the fields that connect the parts to each other and to the keeper.
type Config struct {
	Exchange    exchange.Config
	History     history.Config
	RemoteWrite remotewrite.Config
	Feed        time.Duration // between two samples of zero's own figures; 0: none
}

// Feature is the monitoring of one keeper.
type Feature struct {
	env      *feature.Env
	cfg      Config
	link     *link
	history  *history.Store
	exchange *exchange.Server
	sender   *remotewrite.Sender // nil without remote write
	versions versions
	silence  silence
}

// New returns the feature, and binds the Zabbix port if one is configured. Call Serve or Close afterwards.
func New(env *feature.Env, cfg Config) (f *Feature, err error) {
	f = &Feature{env: env, cfg: cfg, link: newLink(env)}
	cfg.History.Self, cfg.History.Members, cfg.History.CallAt, cfg.History.Log = env.MemberID, env.Members, env.CallAt, env.Log.Named("history")
	cfg.History.Used = func() bool { return env.Store.State().MonitorRevision() != 0 }
	f.history = history.New(cfg.History)
	if cfg.RemoteWrite.URL != "" {
		if f.sender, err = remotewrite.New(cfg.RemoteWrite, f.history, env.Store.State, env.Log.Named("remote-write")); err != nil {
			return nil, err
		}
	}
	cfg.Exchange.Cluster, cfg.Exchange.History, cfg.Exchange.Log = f.link, f.history, env.Log.Named("zabbix")
	cfg.Exchange.Gate = gate{env}
	if f.exchange, err = exchange.New(cfg.Exchange); err != nil {
		return nil, err
	}
	return f, nil
}

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	handlers := wire.Handlers{
		api.MonitorPut:     rpc.Handle(f.put, nil),
		api.MonitorRemove:  rpc.Handle(f.remove, []string{"kind", "name"}),
		api.MonitorList:    rpc.Handle(f.list, []string{"kind"}),
		api.MonitorTaskRun: rpc.Handle(f.runTask, []string{"host"}),

		api.MonitorUpstream: rpc.Handle(f.noteUpstream, []string{"speaks"}),

		api.MonitorIndex:    rpc.Handle(f.link.index, nil),
		api.MonitorReport:   rpc.Handle(f.link.record, []string{"Proxy"}),
		api.MonitorClaim:    rpc.Handle(f.link.claim, []string{"Proxy"}),
		api.MonitorContacts: rpc.Handle(f.ownContacts, nil),
	}
	maps.Copy(handlers, f.history.Handlers())
	return handlers
}

// Serve keeps this keeper's history and answers Zabbix programs until ctx ends.
// shared gives the Zabbix connections of the machine port.
func (f *Feature) Serve(ctx context.Context, shared net.Listener) {
	var store sync.WaitGroup
	store.Go(func() { f.history.Run(ctx) })
	f.exchange.Serve(ctx, shared)
	store.Wait()
}

// Close frees the Zabbix port of a feature that never served.
func (f *Feature) Close() { f.exchange.Close() }

// Lead implements [feature.Feature].
func (f *Feature) Lead(ctx context.Context, term uint64) {
	var duties sync.WaitGroup
	outward := func(duty func(context.Context)) {
		if suspension.Await(ctx, f.env) {
			duty(ctx)
		}
	}
	duties.Go(func() { outward(f.exchange.Poll) })
	duties.Go(func() { f.expire(ctx, term) })
	duties.Go(func() {
		defer f.versions.setProxies(nil, nil)
		defer f.silence.forget()
		for wait.Sleep(ctx, versionsInterval) {
			f.collectVersions(ctx)
		}
	})
	if f.sender != nil {
		duties.Go(func() { outward(f.sender.Run) })
	}
	if f.cfg.Feed > 0 {
		duties.Go(func() {
			f.repeat(ctx, f.cfg.Feed, "zero's own metrics were not all stored", (&feeder{Feature: f}).feed)
		})
	}
	duties.Wait()
}

// Collectors export the metrics of the parts.
func (f *Feature) Collectors() []prometheus.Collector {
	collectors := []prometheus.Collector{f.history, f.exchange}
	if f.sender != nil {
		collectors = append(collectors, f.sender)
	}
	return collectors
}

// repeat runs a duty until ctx ends. It logs only the first failure of a series.
func (f *Feature) repeat(ctx context.Context, interval time.Duration, failure string, duty func(context.Context) error) {
	tick, failing := time.Tick(interval), false
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		round, cancel := context.WithTimeout(ctx, callTimeout)
		err := duty(round)
		cancel()
		if err != nil && !failing && ctx.Err() == nil {
			f.env.Log.Warn(failure, "error", err)
		}
		failing = err != nil
	}
}
