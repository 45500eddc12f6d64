package keeper

import (
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/directory"
	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/sites"
	"github.com/zerokeeper/zero/cluster/keeper/internal/work"
	"github.com/zerokeeper/zero/cluster/keeper/sections"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/cluster/keeper/watch"
)

// features lists the keeper's features. A new feature is one folder and one line here.
// New adds monitoring, which has settings and a port of its own.
func features(env *feature.Env, others *sites.Sites) []feature.Feature {
	copies := tasks.New(env)
	copies.OtherSite = others.OtherHas
	return []feature.Feature{
		sections.New(env),
		watch.New(env),
		directory.New(env),
		copies,
	}
}

// longWork sends requests to the other features, so it gets the table of handlers.
func (k *Keeper) longWork() feature.Feature {
	return work.New(work.Needs{
		Env: k.env, Requests: k.handlers, StartSwitch: k.switches.StartFor,
		Switch: k.health.ShowSwitch, Rewind: k.rewinds.View, Verification: k.verify.View, Site: k.sites.View,
	})
}

// add registers a feature. It refuses a request name that already has a handler.
func (k *Keeper) add(f feature.Feature) error {
	for name, handler := range f.Handlers() {
		if k.handlers[name] != nil {
			return fmt.Errorf("keeper: feature %T: the request %s already has a handler", f, name)
		}
		k.handlers[name] = handler
	}
	k.features = append(k.features, f)
	return nil
}
