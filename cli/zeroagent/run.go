package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// redialMost is the longest pause between two tries to reach the leader.
const redialMost = 100 * time.Millisecond

// run runs the agent until ctx ends, and then leaves the server unchanged.
func (o *options) run(ctx context.Context, env *daemon.Env) (err error) {
	defer expiry.Watch(env.Log, env.Registry, o.certificateFiles)()
	if err := o.network.OpenTrust(o.data, api.Identity{Role: api.RoleAgent, Name: o.name, Datasource: o.mysql}, env.Log.Named("trust")); err != nil {
		return final(err)
	}
	o.network.Restrict = env.Restrict
	env.Advertises(o.advertise)
	env.RestrictProfiles(func() bool { return o.network.Trust.Mode() == api.TrustClosed })
	cfg := o.database()
	cfg.Logger = env.Log.Named("mysql")
	db, err := mysql.New(cfg)
	if err != nil {
		return err
	}
	defer func() {
		if err := db.Close(); err != nil { // of connections that the server had closed
			env.Log.Debug("close the connections to the server", "error", err)
		}
	}()
	conf := agent.Config{ID: o.name, Zone: o.zone, DataDir: o.data, Version: daemon.Version, Database: db, ServerConf: o.serverConf, Listen: o.advertise, Logger: env.Log.Named("agent")}
	conf.CanClone, conf.CanDonate, conf.CanBackup = o.canClone(), o.canDonate(), o.canBackup()
	conf.RehearseEvery = o.rehearse
	if o.guard {
		conf.Guard = guard.Program(append([]string{guardName}, os.Args[1:]...)...)
	}
	a, err := agent.Open(conf)
	if err != nil {
		return final(err)
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	stopTrust, err := o.network.KeepTrust(ctx, link.Caller{Keepers: o.keepers, Hello: a.Hello()})
	if err != nil {
		return err
	}
	defer stopTrust()
	orders := env.Debuggable(api.RoleKeeper, a.Handler())
	client, err := o.network.Leader(link.Caller{Keepers: o.keepers, Hello: a.Hello(), Logger: env.Log.Named("link")}, redialMost, orders)
	if err != nil {
		return err
	}
	defer client.Close()
	h := &host{Env: env, db: db, agent: a}
	defer h.close()
	if err := h.open(ctx, o); err != nil {
		return final(err)
	}
	registerMetrics(env.Registry, a)
	serveStart(env, a)
	serveBalancers(env.HTTP, a)
	serveMembership(env.HTTP, func() error { return agent.IsMember(a) })
	env.AddCheck(daemon.Check{Name: "agent", Run: func(context.Context) error { return cmp.Or(o.network.Revoked(), a.Ready()) }})
	env.Ready(true)
	env.Log.Info("serving", "name", o.name, "datasource", o.mysql, "http", env.HTTPAddr)

	h.serve("the link to the keepers", client.Run)
	h.loops = append(h.loops, func(ctx context.Context) { a.Run(ctx, client) }, func(ctx context.Context) { o.runTunnel(ctx, env, a.Sole) })
	linked, unlink := context.WithCancel(context.WithoutCancel(ctx)) // the notice needs the link, and the lease goes on meanwhile
	defer unlink()
	h.loops = append(h.loops, func(context.Context) {
		defer unlink()
		<-ctx.Done()
		if client.Connected() {
			link.AnnounceStop(linked, client.Call, env.Log)
		}
	})
	h.run(linked)
	return nil
}

// final marks data directory errors, which a restart cannot fix.
func final(err error) error {
	if errors.Is(err, agent.ErrForeign) || errors.Is(err, durable.ErrDamaged) {
		return fmt.Errorf("%w: %w", daemon.ErrNoRestart, err)
	}
	return err
}
