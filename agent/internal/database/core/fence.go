package core

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Bounds of a fence.
const (
	DefaultFenceBound = 2 * time.Second
	MaxFenceBound     = time.Minute
	// StablePause follows two differing readings of the position.
	StablePause = 5 * time.Millisecond
	// AckPause separates two checks for sessions that wait for an acknowledgement.
	AckPause = 2 * time.Millisecond
)

// FenceOptions bounds a planned fence.
type FenceOptions struct {
	// Bound is the fence's timeout. New writes queue while the fence waits for running statements. 0 means
	// DefaultFenceBound.
	Bound time.Duration
	// Ready, if set, is called before read_only changes. Its error fails the fence.
	Ready func(context.Context) error
	// Drain makes a standby's primary apply what it has received from its source.
	Drain bool
}

// FenceResult describes a fence. After an error it shows how far the fence got.
type FenceResult struct {
	ReadOnly       bool     `json:"readOnly"`       // read_only=1 is confirmed
	EventScheduler string   `json:"eventScheduler"` // the value before the fence
	Killed         []Killed `json:"killed,omitempty"`
	Binlog         Binlog   `json:"binlog"` // where the server's history ends
	ReadOnlyMS     float64  `json:"readOnlyMs"`
	TotalMS        float64  `json:"totalMs"`
	// Unapplied tells an operator what has become of the relay log, if FenceOptions.Drain has met a failed applier.
	Unapplied string `json:"unapplied,omitempty"`
}

// Remaining returns the time until ctx's deadline, or most if ctx has none.
func Remaining(ctx context.Context, most time.Duration) time.Duration {
	if ctx.Err() != nil {
		return 0
	}
	if d, ok := ctx.Deadline(); ok {
		return time.Until(d)
	}
	return most
}

func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// Promoted is the result of Promote.
type Promoted struct {
	Already bool `json:"already"` // the server was already the primary
	// GTIDBinlogPos is the position at which the server became writable. A repeated promotion returns the current
	// position.
	GTIDBinlogPos string  `json:"gtidBinlogPos"`
	TotalMS       float64 `json:"totalMs"`
}

// Permit is a lease that allows a server to be writable (R14).
type Permit interface {
	// Await waits until the permit holds. It fails if the permit is refused or ctx ends.
	Await(ctx context.Context) error
	// Holds returns nil if the permit holds now, otherwise the reason. It never waits.
	Holds() error
}

// MakeWritable sets read_only=0 if may permits. The server ends up read-only if SetReadOnly was called since fences was
// read. undo is the statement that makes the server read-only again.
func (s *Server) MakeWritable(ctx context.Context, c *Session, may Permit, fences uint64, undo string) error {
	if err := may.Await(ctx); err != nil {
		return err
	}
	if s.Fences.Load() != fences {
		return ErrFencedMeanwhile
	}
	s.Swept.Store(false)
	if err := c.Exec(ctx, "clear read_only", "SET GLOBAL read_only=0"); err != nil {
		return err
	}
	// R14: check the lease again. The lease may have ended during a slow statement, and its end triggers no second fence.
	if err := may.Holds(); err != nil || s.Fences.Load() != fences {
		dctx, cancel := s.Detached(ctx)
		defer cancel()
		return errors.Join(ErrFencedMeanwhile, err, c.Exec(dctx, "set read_only again", undo))
	}
	on, err := c.ReadOnly(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	if on {
		return fmt.Errorf("read_only is 1 after it was cleared: %w", ErrFencedMeanwhile)
	}
	return nil
}
