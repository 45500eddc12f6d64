package main

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
)

// host collects the parts of the process. No part runs before all are open.
type host struct {
	*daemon.Env
	db      *mysql.Server
	agent   *agent.Agent
	agents  *link.Peers // nil without --listen
	loops   []func(context.Context)
	closers []io.Closer
}

// open adds the parts that work beside the agent.
func (h *host) open(ctx context.Context, o *options) error {
	clones, err := h.openClones(o)
	if err != nil {
		return err
	}
	binlogs, err := h.openBackups(o)
	if err != nil {
		return err
	}
	if err := h.openRewinds(o, clones, binlogs); err != nil {
		return err
	}
	h.rehearse(o, clones)
	h.openRotation(o.rotate)
	agent.ServeDiagnosis(h.agent, h.db)
	agent.ServeAccounts(h.agent, h.db, o.dbaAccount())
	agent.KeepOwnAccounts(h.agent, h.db, o.dbaAccount(), o.ownUsers())
	agent.ServeSettings(h.agent, mysql.Tuning{Server: h.db, DBA: o.dbaAccount()})
	own := o.ownPasswords()
	own.Package = func() (string, error) { return packagePassword(debianCnf, o.socket) }
	agent.ServePasswords(h.agent, h.db, o.dbaAccount(), own)
	if err := h.openPeers(ctx, o); err != nil {
		return err
	}
	o.grpc.Trust = o.network.Trust
	return h.openGRPC(ctx, o.grpc.Access, clones, binlogs)
}

// serve adds a loop whose early end is logged. The other parts go on, above all the lease.
func (h *host) serve(what string, loop func(context.Context) error) {
	h.loops = append(h.loops, func(ctx context.Context) {
		if err := loop(ctx); err != nil && ctx.Err() == nil {
			h.Log.Error(what+" ended", "error", err)
		}
	})
}

// run runs all loops until ctx ends.
func (h *host) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, loop := range h.loops {
		running.Go(func() { loop(ctx) })
	}
	running.Wait()
}

func (h *host) close() {
	for _, c := range h.closers {
		if err := c.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			h.Log.Debug("close a port or a client", "error", err)
		}
	}
}
