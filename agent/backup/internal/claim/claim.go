package claim

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// Life is how long a claim counts without a renewal.
	Life = 2 * time.Minute

	writeTimeout = 10 * time.Second
)

// Claim is one server's object in a directory of claims.
type Claim struct {
	storage store.Store
	key     string
}

// New writes nothing yet.
func New(storage store.Store, dir, server string) Claim {
	return Claim{storage, path.Join(dir, store.Name(server))}
}

func (c Claim) put(ctx context.Context) error {
	return c.storage.Put(ctx, c.key, strings.NewReader(""))
}

// Withdraw deletes the claim.
func (c Claim) Withdraw(ctx context.Context) error { return c.storage.Delete(ctx, c.key) }

// Alone writes the claim, and reports whether all other claims have expired. Only the storage's clock counts.
func (c Claim) Alone(ctx context.Context) (bool, error) {
	if err := c.put(ctx); err != nil {
		return false, err
	}
	claims, err := c.storage.List(ctx, path.Dir(c.key))
	own := slices.IndexFunc(claims, func(o store.Object) bool { return o.Key == c.key })
	return err == nil && own >= 0 && !slices.ContainsFunc(claims, func(o store.Object) bool {
		return o.Key != c.key && claims[own].Modified.Sub(o.Modified) < Life
	}), err
}

// Keep renews the claim until release, and passes the result of each later write to note. A lost claim costs at most double work.
func (c Claim) Keep(ctx context.Context, note func(error)) (release func(), err error) {
	if err := c.put(ctx); err != nil {
		return nil, err
	}
	kept, stop := context.WithCancel(ctx)
	write := func(do func(context.Context) error) {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		note(do(ctx))
	}
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for wait.Sleep(kept, Life/4) {
			write(c.put)
		}
		write(c.Withdraw)
	})
	return func() { stop(); renewer.Wait() }, nil
}
