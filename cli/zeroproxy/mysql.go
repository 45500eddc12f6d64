package main

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/proxy"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// leaveTimeout bounds unregistering from the keepers.
	leaveTimeout = 2 * time.Second
	// redialMost is the longest pause between two tries to reach the leader.
	redialMost = 250 * time.Millisecond
)

// serveMySQL serves MySQL clients until ctx ends, and then drains running transactions. It may use that many files.
func (o *options) serveMySQL(ctx context.Context, env *daemon.Env, p *proxy.Proxy, files int) error {
	orders := env.Debuggable(api.RoleKeeper, p.Handler())
	client, err := o.network.Leader(link.Caller{Keepers: o.keepers, Hello: p.Hello(), Logger: env.Log.Named("link")}, redialMost, orders)
	if err != nil {
		return err
	}
	defer client.Close()
	lenders := o.lenders(env, p)
	defer lenders.Close()
	p.BorrowFrom(lenders)
	encryption, err := o.clientTLS(env)
	if err != nil {
		return err
	}
	clients := maxClients(files)
	balancers, err := mysql.ParseNetworks(o.balancers)
	if err != nil {
		return err
	}
	server, err := mysql.New(mysql.Config{Directory: p, TLS: encryption, Balancers: balancers, Greeting: p.Greeting, AwaitGreeting: p.AwaitGreeting,
		Digests: o.digests, SlowLog: o.slowLog, SlowLogSize: int64(o.slowLogSize), SlowLogTime: p.SlowLogTime,
		KillElsewhere: p.KillElsewhere, Logger: env.Log.Named("mysql"), MaxConnections: clients, WarmUsers: p.WarmUsers,
		Dialer: mysql.Dialer{Permit: p.Permit, Vouch: p.Vouch}})
	if err != nil {
		return err
	}
	p.Serves(server)
	env.Advertises(o.advertise)
	o.restrict = env.Restrict
	listeners, err := o.listen(ctx)
	if err != nil {
		return err
	}
	o.serveLocalStatus(env, p)
	serveWritable(env.HTTP, func(group string) error { return cmp.Or(ctx.Err(), o.network.Revoked(), proxy.TakesWrites(p, group)) })
	registerMetrics(env.Registry, p, server)
	env.Registry.MustRegister(server.QueryMetrics())
	env.AddCheck(daemon.Check{Name: "proxy", Run: func(context.Context) error { return cmp.Or(o.network.Revoked(), p.Ready()) }})
	env.AddCheck(daemon.Check{Name: "reads", Run: func(context.Context) error { return proxy.ServesReads(p) }})

	// The link outlives ctx: a draining proxy stays registered, so a switch still waits for it.
	linked, unlink := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	defer running.Wait()
	defer unlink()
	running.Go(func() {
		if err := client.Run(linked); err != nil && linked.Err() == nil {
			env.Log.Error("the link to the keepers ended", "error", err)
		}
	})
	running.Go(func() { p.Run(linked, client) })
	ports := &clientPorts{log: env.Log, proxy: p, server: server, revoked: o.network.Revoked, listen: o.listen, listeners: listeners}
	ports.keepReader = func(open bool) { o.keepReaderPort(linked, server, open && p.ExtraPorts()) }
	o.process.Add(o.addressPart(linked, ports))
	o.process.Add(ports.part(linked, o.process.Succeeds()))
	o.process.Add(reload.Part{Export: server.ExportPasswords, Import: server.ImportPassword})
	env.Log.Info("serving", "name", o.name, "cluster", o.cluster, "mysql", listeners[0].Addr(), "http", env.HTTPAddr, "max-clients", clients)
	err = o.serve(ctx, env)

	env.Log.Info("stopping: running transactions may end", "at-most", o.drain)
	o.address.Leave()
	ports.shut()
	if err == nil && client.Connected() {
		link.AnnounceStop(linked, client.Call, env.Log)
	}
	draining, cancel := context.WithTimeout(linked, o.drain)
	defer cancel()
	running.Go(func() {
		if n := server.CloseIdle(draining, o.drainIdle); n > 0 {
			env.Log.Warn("rolled back transactions that sent nothing for --drain-idle-timeout", "sessions", n)
		}
	})
	err = errors.Join(err, server.Shutdown(draining))
	leave(linked, env, p, client)
	return err
}

// maxClients derives the client limit from the open-file limit. A client needs three files: its connection, a
// server connection and, during a switch, a second server connection. One eighth is reserved for other uses.
func maxClients(files int) int {
	return min(max((files-files/8)/3, 1), mysql.DefaultMaxConnections)
}

// leave unregisters the drained proxy. The keepers keep the last proxy that is up, and later mark it lost.
func leave(ctx context.Context, env *daemon.Env, p *proxy.Proxy, client *transport.Client) {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	if err := p.Leave(ctx, client, "stopped"); err != nil {
		env.Log.Info("the keepers keep this proxy on their list", "reason", err)
	}
}

// lenders returns the client that borrows failsafe leases from agents. The keepers supply the agents' addresses.
func (o *options) lenders(env *daemon.Env, p *proxy.Proxy) *link.Peers {
	caller := link.Caller{Hello: p.Hello(), Logger: env.Log.Named("lenders"), MaxConns: maxLenders}
	if !o.lendToken.Given() {
		return o.network.Peers(caller, nil)
	}
	return o.network.Peers(caller, func() (string, error) {
		s, err := o.lendToken.Resolve(o.dev)
		return s.Reveal(), err
	})
}

// maxLenders bounds the connections to agents. A proxy usually asks only each primary's agent.
const maxLenders = 256
