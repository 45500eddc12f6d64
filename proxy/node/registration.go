package node

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// Times without an answered heartbeat.
const (
	// doubtAfter stops logins and moves the clients that have transfers, before the leader ends their logins.
	doubtAfter = api.NodeTTL * 2 / 3
	// abandonAfter moves the other clients. A mere election must not move thousands.
	abandonAfter = 3 * api.NodeTTL
)

// registration keeps the node's record at the keepers alive.
type registration struct {
	dir     *directory.Directory
	log     hclog.Logger
	record  api.NodeRecord       // without a ConnectionID
	changed func()               // called when the registration ends or its silence passes a limit
	now     func() lease.Instant // measures silence and pauses

	ref      atomic.Pointer[api.NodeRef]
	conflict atomic.Pointer[string] // why the keepers refuse the node's name; nil: they do not
	expiries atomic.Int64
	renewed  moment // when the last answered heartbeat was sent
	awake    moment // when the process last ran
	resumed  moment // when the last long pause ended
}

// moment is an atomic time on a clock that also runs while the host is suspended.
type moment struct{ v atomic.Int64 }

func (m *moment) set(at lease.Instant) { m.v.Store(int64(at)) }
func (m *moment) get() lease.Instant   { return lease.Instant(m.v.Load()) }

func newRegistration(cfg Config, fingerprint string, changed func()) *registration {
	r := &registration{dir: cfg.Directory, log: cfg.Logger, changed: changed, now: lease.Now, record: api.NodeRecord{
		NodeRef: api.NodeRef{NodeID: cfg.ID}, ServiceAddr: cfg.Address, Fingerprint: fingerprint, Version: cfg.Version,
	}}
	r.renewed.set(lease.Now())
	r.awake.set(lease.Now())
	return r
}

// current returns nil while the node is not registered.
func (r *registration) current() *api.NodeRef { return r.ref.Load() }

func (r *registration) silence() time.Duration { return r.now().Sub(r.renewed.get()) }

// fenced reports whether the process has just resumed from a pause that may have ended the registration.
func (r *registration) fenced(now lease.Instant) bool {
	if now.Sub(r.awake.get()) > api.NodeTTL {
		return true // watch has not run since the pause
	}
	resumed := r.resumed.get()
	return r.renewed.get() < resumed && now.Sub(resumed) < api.NodeTTL
}

// keep registers and sends heartbeats until ctx ends. It then ends the registration.
func (r *registration) keep(ctx context.Context) {
	defer r.withdraw()
	var logged time.Time
	for {
		sent := r.now()
		if err := r.renew(ctx); err == nil {
			r.renewed.set(sent)
			if !logged.IsZero() {
				r.log.Info("the keepers confirm the node again")
				logged = time.Time{}
			}
		} else if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == api.Conflict {
			if r.conflict.Swap(&refusal.Msg) == nil {
				r.log.Error("the keepers refuse this node, so it refuses logins", "reason", refusal.Msg)
			}
		} else if ctx.Err() == nil && r.silence() > doubtAfter && time.Since(logged) > time.Minute {
			r.log.Warn("the keepers do not confirm the node, so it refuses logins", "error", err)
			logged = time.Now()
		}
		if !wait.Sleep(ctx, api.NodeBeat-r.now().Sub(sent)) {
			return
		}
	}
}

func (r *registration) renew(ctx context.Context) error {
	if ref := r.current(); ref != nil {
		beat, cancel := context.WithTimeout(ctx, doubtAfter)
		defer cancel()
		if err := r.dir.Heartbeat(beat, *ref); !errors.Is(err, api.ErrStaleGeneration) {
			return err
		}
		r.log.Warn("the keepers have ended the node's registration, so its clients must log in again")
		r.ref.Store(nil)
		r.expiries.Add(1)
		r.changed()
	}
	return r.register(ctx)
}

func (r *registration) register(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	record := r.record
	record.ConnectionID = rand.Text()
	if err := r.dir.Write(ctx, api.TunnelNodeOnline, record, nil); err != nil {
		return err
	}
	if err := r.dir.Sync(ctx); err != nil {
		return err
	}
	r.conflict.Store(nil)
	r.ref.Store(&record.NodeRef)
	r.log.Info("the node is online", "address", record.ServiceAddr, "fingerprint", record.Fingerprint)
	return nil
}

func (r *registration) withdraw() {
	ref := r.current()
	if ref == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := r.dir.Write(ctx, api.TunnelNodeOffline, ref, nil); err != nil {
		r.log.Warn("the keepers did not confirm the shutdown and may report the node as lost", "error", err)
	}
}

// watch notices pauses and silence. It never waits for the network.
func (r *registration) watch(ctx context.Context) {
	var before [2]bool
	for wait.Sleep(ctx, api.NodeBeat/4) {
		r.tick(r.now())
		silence := r.silence()
		if passed := [2]bool{silence > doubtAfter, silence > abandonAfter}; passed != before {
			before = passed
			r.changed()
		}
	}
}

func (r *registration) tick(now lease.Instant) {
	if gap := now.Sub(r.awake.get()); gap > api.NodeTTL {
		r.resumed.set(now)
		r.log.Warn("the node was paused and fences itself", "pause", gap.Round(time.Millisecond))
	}
	r.awake.set(now)
}
