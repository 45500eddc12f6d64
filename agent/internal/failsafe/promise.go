package failsafe

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// promise bars any promotion of this server until End. It is on disk before the answer (R16).
type promise struct {
	To     string        `json:"to,omitempty"` // the primary; empty: no promise
	Stamp  api.Stamp     `json:"stamp"`
	Boot   string        `json:"boot"` // boot id of the instants' clock
	End    clock.Instant `json:"end"`
	Length time.Duration `json:"length"`
	// Fresh is when the data directory was created; earlier promises are unknown. 0 means that they have expired.
	Fresh clock.Instant `json:"fresh,omitempty"`
}

// Promises keeps the promise in the file promise.json of the data directory.
type Promises struct {
	file statefile.File
	boot string

	mu sync.Mutex // held while a promise is judged and synced
	promise
}

// OpenPromises loads the stored promise. A reboot resets the clock, so the promise then restarts at full length.
func OpenPromises(dir, boot string, fresh bool) (*Promises, error) {
	p := &Promises{file: statefile.Promise.In(dir), boot: boot}
	found, err := p.file.Read(&p.promise)
	if err != nil {
		return nil, fmt.Errorf("read what the agent has promised: %w", err)
	}
	now := clock.Now()
	switch {
	case found && (boot == "" || p.Boot != boot):
		p.Boot = boot
		if p.To != "" {
			p.End = now.Add(p.Length)
		}
		if p.Fresh != 0 {
			p.Fresh = now
		}
	case !found && fresh:
		p.promise = promise{Boot: boot, Fresh: now}
	default:
		p.End = min(p.End, now.Add(p.Length))
		return p, nil
	}
	return p, p.write(p.promise)
}

func (p *Promises) write(next promise) error {
	if err := p.file.Write(next); err != nil {
		return fmt.Errorf("remember a promise: %w", err)
	}
	return nil
}

// Left returns the promise's remaining time.
func (p *Promises) Left() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.left()
}

func (p *Promises) left() time.Duration {
	if p.To == "" {
		return 0
	}
	return max(0, clock.Until(p.End))
}

// unknown returns how long a promise from before a new data directory could still last.
func (p *Promises) unknown(length time.Duration) time.Duration {
	if p.Fresh == 0 {
		return 0
	}
	return max(0, clock.Until(p.Fresh.Add(length)))
}

// RefuseWhileAlive refuses while a promise is, or may be, alive (R13). The error's data says
// for how long.
func (p *Promises) RefuseWhileAlive(leaseMS int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait, why := p.left(), "it promised "+p.To+" to accept no promotion"
	if unknown := p.unknown(timesOf(leaseMS).Promise); unknown > wait {
		wait, why = unknown, "its state file was created a moment ago, so its earlier promises are unknown"
	}
	if wait == 0 {
		return nil
	}
	data, err := json.Marshal(api.PromiseAliveData{WaitMS: wait.Milliseconds() + 1})
	if err != nil {
		return err
	}
	return &api.Error{Code: api.PromiseAlive, Msg: fmt.Sprintf("prepared, but wait %v: %s", wait.Round(time.Millisecond), why), Data: string(data)}
}

// give stores a promise that starts at received, if may allows it. The lock orders promises and preparations, so the
// second sees the first (R13).
func (p *Promises) give(received clock.Instant, to string, stamp api.Stamp, length time.Duration, may func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := may(); err != nil {
		return err
	}
	if wait := p.unknown(length); wait > 0 {
		return api.Errorf(api.NoPromise, "this agent's state file was created a moment ago: no promise for %v", wait.Round(time.Millisecond))
	}
	next := promise{To: to, Stamp: stamp, Boot: p.boot, End: max(p.End, received.Add(length)), Length: length}
	if err := p.write(next); err != nil { // R16
		return err
	}
	p.promise = next
	return nil
}
