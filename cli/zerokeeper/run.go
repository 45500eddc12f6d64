package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/disks"
	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// closeTimeout bounds how long leadership is handed over and stores are closed.
const closeTimeout = 5 * time.Second

// run is one keeper, until ctx ends or it must stop.
func (o *options) run(ctx context.Context, env *daemon.Env) (err error) {
	o.memory.apply(env.Log)
	calmMonitor(env.Log)
	warnOfPrograms(env.Log, o.hooks)
	defer expiry.Watch(env.Log, env.Registry, o.certificateFiles)()
	givenJoin := o.join
	o.join = o.withFormerKeepers(env.Log)
	if err := o.refuseOpenGroup(ctx, env); err != nil {
		return err
	}
	files := daemon.MaxFiles()
	own, err := o.openOwnNode(ctx, env)
	if err != nil {
		return err
	}
	defer own.close()
	if len(own.listeners) > 0 {
		files /= 2 // each side has its own descriptors, so that visitors cannot starve Raft
	}
	if err := o.found(env); err != nil {
		return err
	}
	if err := o.network.OpenTrust(o.data, api.Identity{Role: api.RoleKeeper, Name: o.name}, env.Log.Named("trust")); err != nil {
		return err
	}
	o.network.Restrict = env.Restrict
	env.Advertises(o.advertise)
	env.RestrictProfiles(func() bool { return o.network.Trust.Mode() == api.TrustClosed })
	port, err := o.network.Listen(ctx, o.listen, min(files/4, 1024), env.Log.Named("mux"))
	if err != nil {
		return fmt.Errorf("listen for machines: %w", err)
	}
	raftListener, zabbix := port.Raft(), port.Match(transport.PrefixZabbix)

	// Everything that serves goes on until the node has handed leadership over.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	var servers sync.WaitGroup
	defer func() {
		stopServing()
		if !o.end.hung.Load() {
			servers.Wait()
		}
	}()
	failed := make(chan error, 3) // room for each that serves: nobody reads it while the node closes
	serve := func(what string, f func(context.Context) error) {
		servers.Go(func() {
			if err := f(serving); err != nil && serving.Err() == nil {
				failed <- fmt.Errorf("%s: %w", what, err)
			}
		})
	}
	serve("port for machines", port.Serve)

	peers, err := o.network.Keepers(o.caller(env))
	if err != nil {
		return err
	}
	defer peers.Close()
	otherSites, err := o.network.OtherSites(o.caller(env))
	if err != nil {
		return err
	}
	defer otherSites.Close()
	node, err := o.openNode(ctx, env, raftListener, peers)
	if err != nil {
		return final(err)
	}
	member := o.caller(env)
	member.Admitted = func() bool { return node.Status().Recorded }
	stopTrust, err := o.network.Itself(o.advertise, port.Addr()).KeepTrust(ctx, member)
	if err != nil {
		return errors.Join(err, node.Close(ctx))
	}
	defer stopTrust()
	meter := disks.NewMeter(disks.Layout{}.With(api.VolumeKeeper, o.data), o.unwatched)
	k, err := keeper.New(keeper.Config{
		Store: node, Group: node, Leadership: node, Peer: peers, Logger: env.Log.Named("keeper"), Version: daemon.Version, Dev: o.dev,
		Lease: o.lease, LostAfter: o.lostAfter, RemoveAfter: o.removeAfter, SessionIdle: o.sessionIdle, Hooks: o.hooks,
		Monitor: o.monitoring.config(o.data, o.diskReserve), DataDir: o.data, RehearseEvery: o.rehearse, StartEvents: true, Trust: o.network.Trust,
		JoinCA: o.network.JoinCA, Disks: meter.Report, Trends: o.monitoring.trends, OtherSites: otherSites, KeepSections: confedit.KeepSections,
		FollowSource: func(document, group string, plan site.Plan) (string, error) {
			return confedit.Follow(group, plan)(document)
		},
	})
	if err != nil {
		return errors.Join(err, node.Close(ctx))
	}
	port.OnRefusal = k.Refused
	server, err := port.Frames(transport.ServerConfig{
		MaxConns: min(files/2, 10_000),
		Agent:    k.Sections(), Permit: k.SectionPermits(),
		Detours: &transport.Detours{Leader: node.Leader, Peers: peers, TLS: o.network.Trust.ServerTLS()},
		Hello:   k.Hello, Invoker: wire.Config{Handler: env.Debuggable(api.RoleOperator, k.Handler())},
		OnConnect: k.Connected, OnClose: func(inv *wire.Invoker, _ error) { k.Closed(inv) }, Logger: env.Log.Named("server"),
	})
	if err != nil {
		k.Monitor().Close()
		return errors.Join(err, node.Close(ctx))
	}
	countConnections(env.Registry, server.Server)
	env.Registry.MustRegister(k.Collector())
	env.Registry.MustRegister(k.Monitor().Collectors()...)
	servers.Go(func() { k.Monitor().Serve(serving, zabbix) })
	servers.Go(func() { meter.Run(serving) })
	if !o.dev {
		servers.Go(func() { noteKeepers(serving, o.data, givenJoin, node, env.Log) })
	}
	serve("frames", server.Run)
	serve("duties", k.Run)

	for _, c := range node.Checks() {
		env.AddCheck(daemon.Check(c))
	}
	env.HTTP.Handle("GET /leaderz", leaderHandler(node))
	stopOwn := own.start(ctx, files*3/4)
	env.Ready(true)
	env.Log.Info("serving", "name", o.name, "member", node.ID(), "listen", port.Addr(), "http", env.HTTPAddr)

	select {
	case <-ctx.Done():
		if leader := node.Leader().Address; leader != "" {
			link.AnnounceStop(ctx, rpc.To(peers.CallAt, leader), env.Log)
		}
	case err = <-node.Fatal():
		err = fmt.Errorf("this keeper stops itself: %w", err)
	case err = <-failed:
		select { // the node's own reason, when that is what ended the others
		case fatal := <-node.Fatal():
			err = fmt.Errorf("this keeper stops itself: %w", fatal)
		case <-time.After(100 * time.Millisecond):
		}
	}
	if errors.Is(err, cluster.ErrDiskHung) {
		o.end.abandon(port, stopServing, &servers)
		return err // and the node stays as it is: to close it is to wait for the disk
	}
	stopOwn()
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	return errors.Join(final(err), node.Close(closing))
}

// final marks errors that a restart cannot fix: a data directory that is refused, by
// this keeper or by the group.
func final(err error) error {
	refused := errors.Is(err, cluster.ErrDirectory) && !errors.Is(err, cluster.ErrInUse)
	if refused || errors.Is(err, api.ErrForbidden) || errors.Is(err, &api.Error{Code: api.ForeignCluster}) {
		return fmt.Errorf("%w: %w", daemon.ErrNoRestart, err)
	}
	return err
}

// caller is how this keeper asks the others.
func (o *options) caller(env *daemon.Env) link.Caller {
	endpoints := o.join
	if len(endpoints) == 0 {
		endpoints = []string{o.advertise}
	}
	return link.Caller{
		Keepers: endpoints, Hello: api.HelloRequest{Role: api.RoleKeeper, ID: o.name, Address: o.advertise}, Logger: env.Log.Named("peers"),
	}
}

func (o *options) openNode(ctx context.Context, env *daemon.Env, raftListener net.Listener, peers *transport.Client) (*cluster.Node, error) {
	timing, err := cluster.Profile(o.profile)
	if err != nil {
		return nil, err
	}
	cfg := cluster.DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.Dev = o.name, o.data, o.dev
	cfg.Advertise, cfg.HTTPAdvertise, cfg.Version = o.advertise, o.reachable(env.HTTPAddr), daemon.Version
	cfg.BootstrapExpect, cfg.Join, cfg.Timing = o.expect, o.join, timing
	cfg.Listener, cfg.Logger, cfg.Registry = raftListener, env.Log.Named("cluster"), env.Registry
	cfg.Peers, cfg.Dial = cluster.PeersOver(peers), o.network.DialRaft
	cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = o.snapshotEntries, o.trailingEntries, o.snapshotInterval
	cfg.DiskTimeout, cfg.DiskReserve, cfg.LogStore = o.diskTimeout, int64(o.diskReserve), o.logStore
	_, cfg.AwaitRemoval = o.network.StandingFleet() // kubelet delays each further restart, by up to five minutes
	return cluster.Open(ctx, cfg)
}

// leaderHandler is 200 on the leader only, for load balancers and scripts.
func leaderHandler(node *cluster.Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if err := node.Leading(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
}

// countConnections exports what the server counts.
func countConnections(registry *prometheus.Registry, server *transport.Server) {
	registry.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "zero_transport_connections", Help: "Connections of machines that are open."},
			func() float64 { return float64(server.Counters.Open.Load()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "zero_transport_held_bytes", Help: "Larger requests that are handled or wait, in bytes."},
			func() float64 { return float64(server.InvokerCounters().Held.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "zero_transport_bad_frames_total", Help: "Connections that were closed because of what they sent."},
			func() float64 { return float64(server.Counters.BadFrames.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "zero_transport_updates_total", Help: "Op-0 updates."},
			func() float64 { return float64(server.Counters.Updates.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "zero_transport_queries_total", Help: "Op-0 queries."},
			func() float64 { return float64(server.Counters.Queries.Load()) }),
	)
}

// reachable gives a port that is bound to all addresses the advertised host.
func (o *options) reachable(bound string) string {
	ip, port, _ := net.SplitHostPort(bound)
	if !net.ParseIP(ip).IsUnspecified() {
		return bound
	}
	host, _, _ := net.SplitHostPort(o.advertise)
	return net.JoinHostPort(host, port)
}
