package binlogcut

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// patience is how long a replaced server's start waits for the keepers' grant and the new primary's GTIDs.
	patience = 10 * time.Second
	// askTimeout bounds one question to the new primary, and retryPause follows a failed one.
	askTimeout = 3 * time.Second
	retryPause = 250 * time.Millisecond
	// cutTimeout bounds the reading of the log. It is less than a starting InnoDB waits for its lock.
	cutTimeout = time.Minute
)

var (
	errPending     = errors.New("the agent first cuts unacknowledged transactions from the binary log of this replaced primary")
	errNotLossless = errors.New("the keepers name no lossless failover that has replaced this server")
	errHandsOff    = errors.New("the server is in maintenance mode, or has an abandoned history")
)

// Config is what a Cutter needs of the agent.
type Config struct {
	Dir         string // the agent's data directory
	Record      *Record
	Journal     *Journal
	Status      func() health.Status
	Grants      func() []api.Grant
	SourceState func(context.Context, mysql.Source) (string, error)
	Report      func(context.Context, []api.Event) error
	Log         hclog.Logger
}

// Cutter cuts the binary log of a dead server as soon as a failover has replaced it.
type Cutter struct {
	Config
	wake chan struct{}

	mu      sync.Mutex // a leaf
	cutting bool
	heldFor time.Time // the death after which MayStart first refused
	heldAt  time.Time
}

// New returns a Cutter that waits for Run and Wake.
func New(cfg Config) *Cutter { return &Cutter{Config: cfg, wake: make(chan struct{}, 1)} }

// Wake follows each check of the server. It never blocks.
func (c *Cutter) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// MayStart returns why the server's start should wait, or nil. It never delays a server that is still the primary.
func (c *Cutter) MayStart() error {
	now := c.Status()
	if _, due := c.due(now); !due {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.heldFor.Equal(now.DiedAt) {
		c.heldFor, c.heldAt = now.DiedAt, time.Now()
	}
	if c.cutting || time.Since(c.heldAt) < patience {
		return errPending
	}
	return nil
}

// outwaited reports whether the dead server's start has waited for as long as it may.
func (c *Cutter) outwaited(now health.Status) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heldFor.Equal(now.DiedAt) && time.Since(c.heldAt) >= patience
}

// due reports whether the recorded primary is dead, and a committed switch has taken its role.
func (c *Cutter) due(now health.Status) (waiting, bool) {
	w, found := c.Record.get()
	return w, found && now.Dead && !now.ShutDown && !now.Clone.Suspended && now.Memory.Lost()
}

// Run cuts and reports until ctx ends.
func (c *Cutter) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		now := c.Status()
		if err := errors.Join(c.attempt(ctx, now), c.Journal.tell(ctx, now.Memory.Address, c.Report)); err != nil {
			c.Log.Debug("the cut of the binary log, or its event, is tried again", "error", err)
			wait.Sleep(ctx, retryPause)
		}
	}
}

// attempt cuts the log or refuses to, if it has the facts.
func (c *Cutter) attempt(ctx context.Context, now health.Status) error {
	w, due := c.due(now)
	grants, m := c.Grants(), now.Memory
	if !due || len(grants) == 0 || grants[0].Committed != m.Committed || grants[0].Primary.Address == m.Address {
		return nil
	}
	grant := grants[0]
	switch {
	case grant.Replaced == nil || grant.Replaced.Generation <= w.Generation: // R45
		return c.finish(errNotLossless)
	case grant.Apart == api.ApartHandsOff || grant.Apart == api.ApartAbandoned:
		return c.finish(errHandsOff)
	}
	primary, err := c.ask(ctx, grant.Primary)
	if err != nil {
		err = fmt.Errorf("read the GTIDs of the new primary: %w", err)
		if c.outwaited(now) { // the server is starting
			return c.finish(err)
		}
		return err
	}
	c.setCutting(true)
	defer c.setCutting(false)
	bounded, cancel := context.WithTimeout(ctx, cutTimeout)
	defer cancel()
	err = cut{server: m, waiting: w, failover: *grant.Replaced, primary: primary, copies: statefile.Errant.In(c.Dir).Path(), journal: c.Journal}.run(bounded)
	if ctx.Err() != nil {
		return err // the agent's next process repeats the cut
	}
	return c.finish(err)
}

func (c *Cutter) ask(ctx context.Context, primary api.Datasource) (gtid.Set, error) {
	source, err := convert.Source(primary)
	if err != nil {
		return gtid.Set{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	text, err := c.SourceState(ctx, source)
	if err != nil {
		return gtid.Set{}, err
	}
	return gtid.Parse(text)
}

// finish lets the server start. refusal is why the log stays as it is, or nil.
func (c *Cutter) finish(refusal error) error {
	defer c.Record.End()
	if refusal == nil {
		return nil
	}
	c.Log.Info("the binary log is not cut, so the server needs a rebuild if the new primary lacks its last transactions", "why", refusal)
	return c.Journal.refuse(refusal)
}

func (c *Cutter) setCutting(cutting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cutting = cutting
}
