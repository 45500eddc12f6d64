package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/proxy"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// run serves MySQL clients, the frame ports and Zabbix, as the flags ask, until ctx ends. Clients and relays then drain at the same time.
func (o *options) run(ctx context.Context, env *daemon.Env) (err error) {
	if err := o.network.OpenTrust(o.data, o.claim(), env.Log.Named("trust")); err != nil {
		return final(err)
	}
	env.RestrictProfiles(func() bool { return o.network.Trust.Mode() == api.TrustClosed })
	unlock, err := o.process.Lock(o.data, fmt.Sprintf("--name %s --cluster %s", o.name, cmp.Or(o.cluster, "none")))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if o.cluster == "" {
		return o.runWithoutMySQL(ctx, env)
	}
	// Open already reads the stored configuration's passwords, so this link cannot wait for the proxy's own Hello.
	keepers, err := o.network.Keepers(link.Caller{
		Keepers: o.keepers, Hello: api.HelloRequest{Role: api.RoleProxy, ID: o.name, Cluster: o.cluster, Address: o.advertise, Incarnation: "secrets"},
	})
	if err != nil {
		return err
	}
	defer keepers.Close()
	passwords := &proxysecrets.Files{DataDir: o.data, Keepers: keepers.Query, ReadFile: daemon.ReadSecretFile, Log: env.Log.Named("secrets")}
	p, err := proxy.Open(proxy.Config{
		ID: o.name, Cluster: o.cluster, Address: o.advertise, DataDir: o.data, Version: daemon.Version, Dev: o.dev, Logger: env.Log.Named("proxy"),
		ReadSecretFile: passwords.Read, StoreSecret: passwords.Store, RehearseEvery: o.rehearse, Locked: true, Successor: o.process.Succeeds(),
		Accounts: o.localAccounts,
		Behind:   o.behind, Addresses: o.address.Exchange, ReaderPort: o.readerState,
	})
	if err != nil {
		return final(err)
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	defer o.keepTrust(ctx, env, p.Hello(), nil)()
	defer expiry.Watch(env.Log, env.Registry, func() []expiry.File { return o.certificateFiles(p) })()
	stopZabbix, err := o.startZabbix(ctx, env)
	if err != nil {
		return err
	}
	defer stopZabbix()
	if len(o.frames.listen) == 0 {
		return o.serveMySQL(ctx, env, p, daemon.MaxFiles())
	}
	// Each side has its own descriptors. Readiness follows MySQL alone, so that a drained node keeps its MySQL clients.
	files := daemon.MaxFiles() / 2
	f, err := o.openFrames(ctx, env, files)
	if err != nil {
		return final(err)
	}
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { f.serve(ctx, o.drain) })
	return o.serveMySQL(ctx, env, p, files)
}

func (o *options) runWithoutMySQL(ctx context.Context, env *daemon.Env) (err error) {
	var opened atomic.Pointer[frames]
	hello := api.HelloRequest{Role: api.RoleNode, ID: o.name}
	if len(o.frames.listen) == 0 { // nothing registers then, so the leader tells this process from a copy by its start
		hello.Incarnation = fmt.Sprintf("%016x", time.Now().UnixNano())
	}
	defer o.keepTrust(ctx, env, hello, func() bool {
		f := opened.Load()
		return len(o.frames.listen) == 0 || f != nil && f.node.Registered()
	})()
	defer expiry.Watch(env.Log, env.Registry, o.zabbixFiles)()
	stopZabbix, err := o.startZabbix(ctx, env)
	if err != nil {
		return err
	}
	defer stopZabbix()
	if len(o.frames.listen) == 0 {
		return o.serve(ctx, env)
	}
	f, err := o.openFrames(ctx, env, daemon.MaxFiles())
	if err != nil {
		return final(err)
	}
	opened.Store(f)
	env.AddCheck(daemon.Check{Name: "node", Run: func(context.Context) error { return cmp.Or(o.network.Revoked(), f.node.Ready()) }})
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { f.serve(ctx, o.drain) })
	return o.serve(ctx, env)
}

// claim returns the identity that the flags need.
func (o *options) claim() api.Identity {
	if o.cluster == "" {
		return api.Identity{Role: api.RoleNode, Name: o.name}
	}
	return api.Identity{Role: api.RoleProxy, Name: o.name, Cluster: o.cluster, Node: len(o.frames.listen) > 0}
}

// final marks data directory errors, which a restart cannot fix.
func final(err error) error {
	if errors.Is(err, proxy.ErrForeign) || errors.Is(err, durable.ErrDamaged) {
		return fmt.Errorf("%w: %w", daemon.ErrNoRestart, err)
	}
	return err
}
