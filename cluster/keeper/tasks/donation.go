package tasks

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// donationHold is how long a recipient has to reach its donor after the permit.
const donationHold = time.Minute

// donations holds each recipient's last permit. A recipient's own report of a clone proves nothing to a donor.
type donations struct {
	mu   sync.Mutex
	last map[string]donation // by recipient
}

type donation struct {
	id, donor string
	at        time.Time
}

func (d *donations) note(recipient string, next donation) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.last, func(_ string, old donation) bool { return next.at.Sub(old.at) >= donationHold })
	if d.last == nil {
		d.last = map[string]donation{}
	}
	d.last[recipient] = next
}

func (d *donations) has(key fsm.TaskKey, donor string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	last, ok := d.last[key.Address]
	return ok && last.id == key.ID && last.donor == donor && time.Since(last.at) < donationHold
}

// donorPermit tells the caller whether it may give its data to a recipient. After an election only the record of an
// ordered clone is left.
func (f *Feature) donorPermit(ctx context.Context, c *rpc.Request[api.DonorPermitRequest]) (rpc.None, error) {
	state, err := f.current(ctx)
	if err != nil {
		return rpc.None{}, err
	}
	donor, key := c.Caller.Hello.Address, fsm.TaskKey{Address: c.Body.Recipient, Kind: fsm.TaskClone, ID: c.Body.ID}
	if t := state.Task(key); t != nil && t.Running() && t.Ordered() && t.Donor == donor || f.donations.has(key, donor) {
		return rpc.None{}, nil
	}
	return rpc.None{}, refused("the keepers have not permitted clone %.64q from %s to %.100s: start one with `zeroctl clone start`", key.ID, donor, key.Address)
}
