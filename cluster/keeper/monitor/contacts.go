package monitor

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// askTimeout is how long a list or the feed waits for another keeper.
const askTimeout = 2 * time.Second

// askKeepers sends a read-only request to all keepers at once. silent names the keepers that gave no answer.
func askKeepers[A any](ctx context.Context, env *feature.Env, name string) (answers []A, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	members := env.Members()
	all, errs := make([]A, len(members)), make([]error, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() { errs[i] = rpc.Call(ctx, rpc.To(env.CallAt, m.Address), name, nil, struct{}{}, &all[i]) })
	}
	calls.Wait()
	for i, m := range members {
		if errs[i] != nil {
			silent = append(silent, cmp.Or(m.Name, m.Address))
			continue
		}
		answers = append(answers, all[i])
	}
	return answers, silent
}

// contacts answers MonitorContacts.
type contacts struct {
	Keeper         string
	Known, Unknown []api.MonitorContact
	Unserved       map[string]string // the versions of proxies, by name
	Blocked        map[string]string // the last errors of proxies, by name
}

func (f *Feature) ownContacts(context.Context, *rpc.Request[struct{}]) (contacts, error) {
	known, unknown := f.exchange.Contacts()
	return contacts{f.env.Name(), known, unknown, f.exchange.Unserved(), f.exchange.Blocked()}, nil
}

// allContacts merges the contacts of all keepers. known is keyed by name, and unknown by kind and name.
func (f *Feature) allContacts(ctx context.Context) (known, unknown map[string]api.MonitorContact, silent []string) {
	known, unknown = map[string]api.MonitorContact{}, map[string]api.MonitorContact{}
	answers, silent := askKeepers[contacts](ctx, f.env, api.MonitorContacts)
	for _, a := range answers {
		for _, c := range a.Known {
			c.Keeper = a.Keeper
			known[c.Name] = merge(c, known[c.Name])
		}
		for _, c := range a.Unknown {
			c.Keeper = a.Keeper
			unknown[c.Kind+"/"+c.Name] = merge(c, unknown[c.Kind+"/"+c.Name])
		}
	}
	return known, unknown, silent
}

// merge keeps the newest of each fact, because a proxy's processes may call different keepers.
func merge(a, b api.MonitorContact) api.MonitorContact {
	if b.Seen.After(a.Seen) {
		a, b = b, a
	}
	if b.Config.After(a.Config) {
		a.Config = b.Config
	}
	if b.ErrorAt.After(a.ErrorAt) {
		a.Error, a.ErrorAt = b.Error, b.ErrorAt
	}
	a.Requests += b.Requests
	return a
}
