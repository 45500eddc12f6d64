package directory

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	fetchPace    = 10 * time.Millisecond // least time from one fetch's start to the next
	fetchTimeout = 30 * time.Second
	retryPause   = 250 * time.Millisecond
	syncTimeout  = time.Second
	maxUpdate    = 256 << 20 // bytes; more than full tables take
	maxWrites    = 128       // in flight; half of what a keeper accepts on one connection
)

// Directory is the replica with its connection to the keepers. It is safe for concurrent use.
type Directory struct {
	replica
	keepers *transport.Client
	session atomic.Pointer[transport.Session]
	log     hclog.Logger
	writes  chan struct{} // one token for each write in flight
	fetched atomic.Pointer[time.Time]
	revoked func() error // nil: never

	syncMu    sync.Mutex
	next      *round             // what callers of Sync wait for; nil: nobody waits
	interrupt context.CancelFunc // ends a fetch that waits for changes
}

// round is one fetch that serves all earlier calls of Sync.
type round struct {
	done chan struct{}
	err  error
}

// New returns an empty directory. The client must have the role api.RoleNode.
func New(keepers *transport.Client, log hclog.Logger) *Directory {
	if log == nil {
		log = hclog.NewNullLogger()
	}
	d := &Directory{replica: newReplica(), keepers: keepers, log: log, writes: make(chan struct{}, maxWrites), interrupt: func() {}}
	d.session.Store(keepers.NewSession())
	d.fetched.Store(new(time.Now()))
	return d
}

// DropWhile makes the directory empty while revoked returns an error. A revoked node would never learn of a revoked token. Call it before Run.
func (d *Directory) DropWhile(revoked func() error) { d.revoked = revoked }

// Run follows the leader until ctx ends.
func (d *Directory) Run(ctx context.Context) {
	for first, failing := true, false; ctx.Err() == nil; first = false {
		if (first || failing) && d.revoked != nil && d.revoked() != nil {
			d.Apply(&api.DirectoryUpdate{Full: true}) // at position zero, so the next fetch brings all rows
		}
		pause := time.After(fetchPace)
		switch err := d.follow(ctx); {
		case errors.Is(err, context.Canceled):
		case err != nil:
			if !failing {
				d.log.Warn("cannot fetch services and tunnels from the keepers: the last known ones stay in use", "error", err)
			}
			failing, pause = true, time.After(retryPause)
		case failing:
			failing = false
			d.log.Info("services and tunnels are up to date again")
		}
		select {
		case <-pause:
		case <-ctx.Done():
		}
	}
}

// follow makes one fetch. The fetch waits for a change, unless Sync was called.
func (d *Directory) follow(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	d.syncMu.Lock()
	r := d.next
	d.next = nil
	if r == nil {
		d.interrupt = cancel
	}
	d.syncMu.Unlock()
	if r == nil {
		return d.fetch(ctx, true)
	}
	defer close(r.done)
	r.err = d.fetch(ctx, false)
	return r.err
}

func (d *Directory) fetch(ctx context.Context, wait bool) error {
	after, _ := d.progress()
	body, err := json.Marshal(api.DirectoryRequest{After: after, Wait: wait, VisitorRules: true})
	if err != nil {
		return fmt.Errorf("encode the request: %w", err)
	}
	var text []byte
	var sent time.Time
	err = d.keepers.QueryStream(ctx, api.DirectoryFetch, nil, body, func() func([]byte) error {
		text, sent = nil, time.Now()
		return func(part []byte) error {
			if text = append(text, part...); len(text) > maxUpdate {
				return api.Errorf(api.TooLarge, "the directory exceeds %d bytes", maxUpdate)
			}
			return nil
		}
	})
	if errors.Is(err, api.ErrBadRequest) || errors.Is(err, api.ErrUnknownRequest) {
		return fmt.Errorf("%w: upgrade the keepers if they are older than this proxy", err)
	}
	if err != nil {
		return err
	}
	var update api.DirectoryUpdate
	if err := json.Unmarshal(text, &update); err != nil {
		return fmt.Errorf("decode the directory: %w", err)
	}
	d.Apply(&update)
	d.fetched.Store(&sent)
	return nil
}

// Age bounds how far the rows are behind the leader. It stays below about twice api.DirectoryWait while
// the leader is reachable. Before the first load, Age counts from New.
func (d *Directory) Age() time.Duration { return time.Since(*d.fetched.Load()) }

// Sync waits, for at most a second, until the rows include every write that was acknowledged before the
// call. Concurrent calls share one fetch, and fetches are paced.
func (d *Directory) Sync(ctx context.Context) error {
	d.syncMu.Lock()
	if d.next == nil {
		d.next = &round{done: make(chan struct{})}
		d.interrupt()
	}
	r := d.next
	d.syncMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return fmt.Errorf("catch up with the leading keeper: %w", ctx.Err())
	}
}

// Write sends a request that takes effect at most once, and retries until it is answered or ctx ends.
// After api.ErrOutcomeUnknown the request may still take effect. answer is a pointer or nil.
func (d *Directory) Write(ctx context.Context, name string, body, answer any) error {
	select {
	case d.writes <- struct{}{}:
		defer func() { <-d.writes }()
	case <-ctx.Done():
		return fmt.Errorf("%s was not sent: %w", name, ctx.Err())
	}
	return rpc.Call(ctx, d.send, name, nil, body, answer)
}

// send writes in the current session. One slow write fills a session's window during a storm of logins,
// so later writes then take a new session.
func (d *Directory) send(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	session := d.session.Load()
	w, err := session.Write(name, meta, body)
	if errors.Is(err, api.ErrBusy) {
		d.session.CompareAndSwap(session, d.keepers.NewSession())
		w, err = d.session.Load().Write(name, meta, body)
	}
	if err != nil {
		return nil, err
	}
	defer w.End()
	return w.Do(ctx)
}

// Heartbeat renews a node's registration. It does not queue behind writes.
func (d *Directory) Heartbeat(ctx context.Context, node api.NodeRef) error {
	return rpc.Call(ctx, d.keepers.Query, api.TunnelNodeHeartbeat, nil, node, nil)
}

// ReportListeners tells the leader about ports. It does not queue behind writes.
func (d *Directory) ReportListeners(ctx context.Context, report api.ListenerReportRequest) error {
	return rpc.Call(ctx, d.keepers.Query, api.ListenerReport, nil, report, nil)
}
