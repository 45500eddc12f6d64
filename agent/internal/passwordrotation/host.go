package passwordrotation

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

const orderTimeout = 10 * time.Second

// Stored is the content of statefile.Passwords.
type Stored struct {
	Generation  int64  `json:"generation"`
	Reconnect   bool   `json:"reconnect,omitempty"` // the server may still replicate with a former password
	Agent       string `json:"agent,omitempty"`     // only without Host.Replace
	Replication string `json:"replication,omitempty"`
}

// Read returns what a data directory has.
func Read(dir string) (stored Stored, _ error) {
	_, err := statefile.Passwords.In(dir).Read(&stored)
	return stored, err
}

// Host takes the steps of a rotation. It is safe for concurrent use.
type Host struct {
	Dir       string
	Source    api.PasswordSource
	InUse     func() (agent, replication string, err error)
	Replace   func(agent, replication string) error // nil: Stored has the passwords
	Alter     func(context.Context, api.PasswordOrder) error
	Reconnect func(context.Context) error

	obeying    sync.Mutex
	generation atomic.Int64
}

// Open reads the generation. The host also works after an error.
func (h *Host) Open() error {
	stored, err := Read(h.Dir)
	h.generation.Store(stored.Generation)
	return err
}

// Report does no I/O. h may be nil.
func (h *Host) Report() api.PasswordReport {
	if h == nil {
		return api.PasswordReport{}
	}
	return api.PasswordReport{Source: h.Source, Generation: h.generation.Load()}
}

// Obey takes every step up to that of the order, so a new host or a restored server needs only the last order.
func (h *Host) Obey(ctx context.Context, order api.PasswordOrder) error {
	if !h.obeying.TryLock() {
		return api.Errorf(api.Busy, "it still works on an earlier order")
	}
	defer h.obeying.Unlock()
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	if order.Step == api.PasswordsCheck {
		return h.Alter(ctx, order)
	}
	steps := map[api.PasswordStep][]func(context.Context, api.PasswordOrder) error{
		api.PasswordsAccept:    {h.admit, h.accept},
		api.PasswordsUse:       {h.admit, h.accept, h.use},
		api.PasswordsReconnect: {h.admit, h.accept, h.use, h.reconnect},
		api.PasswordsDiscard:   {h.admit, h.accept, h.use, h.reconnect, h.Alter},
	}[order.Step]
	if steps == nil || order.Generation <= 0 || order.Agent == "" || order.Replication == "" || order.Probe == "" {
		return api.Errorf(api.BadRequest, "the order needs a known step, a generation and three passwords")
	}
	for _, step := range steps {
		if err := step(ctx, order); err != nil {
			return err
		}
	}
	return nil
}

// admit refuses passwords that no rotation has prepared the other servers for.
func (h *Host) admit(ctx context.Context, order api.PasswordOrder) error {
	agent, replication, err := h.InUse()
	if err != nil {
		return err
	}
	stored, err := Read(h.Dir)
	switch same := agent == order.Agent && replication == order.Replication; {
	case err != nil:
		return err
	case order.Generation < stored.Generation, order.Generation == stored.Generation && !same:
		return errors.New("its passwords differ from the keepers': run `zeroctl secret rotate`")
	case same: // a host that has just joined; its clone waits for this generation
		return h.use(ctx, order)
	}
	return nil
}

func (h *Host) accept(ctx context.Context, order api.PasswordOrder) error {
	order.Step = api.PasswordsAccept
	return h.Alter(ctx, order)
}

// use stores the generation last, so that a kill before it repeats the step.
func (h *Host) use(_ context.Context, order api.PasswordOrder) error {
	stored, err := Read(h.Dir)
	if err != nil || stored.Generation == order.Generation {
		return err
	}
	_, replication, err := h.InUse()
	if err != nil {
		return err
	}
	stored.Reconnect = stored.Reconnect || replication != order.Replication
	if h.Replace == nil {
		return h.store(Stored{order.Generation, stored.Reconnect, order.Agent, order.Replication})
	}
	if err := h.store(stored); err != nil {
		return err
	}
	if err := h.Replace(order.Agent, order.Replication); err != nil {
		return fmt.Errorf("store the new passwords: %w", err)
	}
	stored.Generation = order.Generation
	return h.store(stored)
}

func (h *Host) reconnect(ctx context.Context, _ api.PasswordOrder) error {
	stored, err := Read(h.Dir)
	if err != nil || !stored.Reconnect {
		return err
	}
	if err := h.Reconnect(ctx); err != nil {
		return err
	}
	stored.Reconnect = false
	return h.store(stored)
}

func (h *Host) store(stored Stored) error {
	if err := statefile.Passwords.In(h.Dir).Write(stored); err != nil {
		return err
	}
	h.generation.Store(stored.Generation)
	return nil
}
