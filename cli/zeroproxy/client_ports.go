package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/proxy"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// doorLook is the pause between two looks at stop_service.
const doorLook = 250 * time.Millisecond

// clientPorts opens and closes the ports for MySQL clients: at a start, in a reload, for stop_service, and at a revocation.
type clientPorts struct {
	log     hclog.Logger
	proxy   *proxy.Proxy
	server  *mysql.Server
	revoked func() error
	listen  func(context.Context) ([]net.Listener, error)
	// keepReader opens or closes the reader port, which also depends on the edition.
	keepReader func(open bool)

	listeners []net.Listener // nil: closed
	accepting sync.WaitGroup
	unwatch   func() // ends watch, which owns listeners meanwhile
}

// part is the MySQL side's share of a reload.
func (d *clientPorts) part(ctx context.Context, succeeds bool) reload.Part {
	return reload.Part{
		Check: d.proxy.CanHandOver, Writable: d.writable, Release: d.proxy.HandOver, Retire: d.shut,
		Busy:  func() (int, error) { return int(d.server.Stats().Connections), d.proxy.Rejected() },
		Ready: d.ready, Settled: d.proxy.Named,
		Start: func() error {
			if succeeds {
				if err := d.proxy.TakeOver(); err != nil {
					d.log.Error("the data directory lags behind this process", "error", err)
				}
			}
			d.closeIfRevoked()
			d.accept(ctx)
			d.keepReader(d.listeners != nil)
			watching, cancel := context.WithCancel(ctx)
			var running sync.WaitGroup
			running.Go(func() { d.watch(watching, ctx) })
			d.unwatch = func() { cancel(); running.Wait() }
			return nil
		},
	}
}

// writable lists the host groups to which this process may write.
func (d *clientPorts) writable() (names []string) {
	for _, g := range d.proxy.Groups() {
		if g.Open && g.Lease > 0 {
			names = append(names, g.Name)
		}
	}
	return names
}

// ready returns nil once this process can write wherever its predecessor could.
func (d *clientPorts) ready(_ context.Context, needed []string) error {
	if err := d.proxy.Rejected(); err != nil {
		return fmt.Errorf("%w: %w", reload.ErrHopeless, err)
	}
	var held error
	for _, g := range d.proxy.Groups() {
		if slices.Contains(needed, g.Name) && (!g.Open || g.Lease == 0) {
			held = fmt.Errorf("it has no lease for host group %s", g.Name)
		}
	}
	return cmp.Or(d.proxy.Ready(), held)
}

func (d *clientPorts) accept(ctx context.Context) {
	for _, ln := range d.listeners {
		d.accepting.Go(func() { _ = d.server.Serve(ctx, ln) }) // it ends only with its listener
	}
}

// close returns when every accepted client has its session.
func (d *clientPorts) close() {
	for _, ln := range d.listeners {
		_ = ln.Close() // a listener has nothing to flush
	}
	d.listeners = nil
	d.keepReader(false)
	d.accepting.Wait()
}

// shut closes the ports for good.
func (d *clientPorts) shut() {
	if d.unwatch != nil {
		d.unwatch()
	}
	d.close()
}

// closeIfRevoked ends all service of a revoked proxy, which would otherwise read from a primary that may have moved.
func (d *clientPorts) closeIfRevoked() (revoked bool) {
	err := d.revoked()
	if err != nil && d.listeners != nil {
		d.log.Error("this proxy is revoked: closing the MySQL port and its sessions", "reason", err)
		d.close()
		d.server.Dismiss()
		for _, g := range d.proxy.Groups() { // an open transaction would go on reading
			d.server.CloseGroup(g.Name)
		}
	}
	return err != nil
}

// watch follows revocations and stop_service until ctx ends. The ports serve until serving ends.
func (d *clientPorts) watch(ctx, serving context.Context) {
	for failed := false; wait.Tick(ctx, doorLook); {
		switch closed := d.closeIfRevoked() || d.proxy.PortClosed(); {
		case closed && d.listeners != nil:
			d.log.Warn("stop_service: closing the MySQL port and its sessions")
			d.close()
			d.server.Dismiss()
		case !closed && d.listeners == nil:
			listeners, err := d.listen(ctx)
			if err != nil && !failed {
				d.log.Error("cannot open the MySQL port again; trying until it works", "error", err)
			}
			if failed = err != nil; !failed {
				d.log.Info("the MySQL port is open again")
				d.listeners = listeners
				d.accept(serving)
			}
		}
		d.keepReader(d.listeners != nil)
	}
}
