package setup

import (
	"cmp"
	"context"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// IsNew reports whether the group's first server may get data from elsewhere. That needs the word of the keepers and of every other
// server: after the loss of the keepers' volumes, such data would make it the primary, and its clones would replace the real data.
func (d Declared) IsNew(ctx context.Context) (bool, error) {
	v, err := d.fleet().view(ctx)
	if err != nil || v.group(d.Name).Name != "" {
		return false, err
	}
	for _, address := range d.Servers[1:] {
		a, err := v.running(address)
		if err != nil || cmp.Or(a.Position, a.Applied) != "" {
			return false, err
		}
	}
	return true, nil
}

// running returns the agent of a server that answers.
func (v view) running(address string) (api.Agent, error) {
	a := v.agent(address)
	if !a.Connected || !heard(a.AgeMS) || a.MySQL.Status != 1 {
		return a, fmt.Errorf("no agent reports a running server at %s: its container's log says why", address)
	}
	return a, nil
}
