package watch

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	watchChunk    = 64              // entries in one read
	watchPart     = 32 << 10        // bytes after which a part is sent
	watchProgress = time.Second     // between two progress lines
	watchCatchUp  = 2 * time.Second // how long a follower waits to reach the caller's index
	watchAge      = 5 * time.Second // how long a watch survives without a leader
)

// Feature serves watches.
type Feature struct {
	env     *feature.Env
	watches *watches
}

// New returns the feature.
func New(env *feature.Env) *Feature { return &Feature{env, newWatches(env.Store)} }

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	return wire.Handlers{
		api.Watch: rpc.Handle(f.watch, nil),
	}
}

// Lead returns at once, because every keeper serves watches alike.
func (*Feature) Lead(context.Context, uint64) {}

// watch answers api.Watch.
func (f *Feature) watch(ctx context.Context, c *rpc.Request[api.WatchRequest]) (wire.StreamFunc, error) {
	wanted, err := filterOf(c.Body, c.Caller.Role)
	if err != nil {
		return nil, err
	}
	if err := access.Section(c.Caller.Identity, c.Body.Prefix); err != nil {
		return nil, err
	}
	state, err := f.watchFrom(ctx, c.Body.After)
	if err != nil {
		return nil, err
	}
	after := c.Body.After
	if after == 0 {
		after = state.Index()
	}
	// Report Compacted before the stream begins.
	if _, _, _, err := f.env.Store.Changes(after, nil); err != nil {
		return nil, err
	}
	begin, err := json.Marshal(api.WatchLine{Index: after, Begin: &api.WatchBegin{Term: state.Term(), Epoch: state.Epoch(), ServedBy: f.env.Name()}})
	if err != nil {
		return nil, fmt.Errorf("watch: %w", err)
	}
	return func(ctx context.Context, to *wire.Sink) error {
		if err := to.Send(append(begin, '\n')); err != nil {
			return err
		}
		return f.watches.follow(ctx, wanted, after, to)
	}, nil
}

// watchFrom returns a state that includes the caller's index. A follower may have to catch up. Only the
// leader can know that the index does not exist.
func (f *Feature) watchFrom(ctx context.Context, after uint64) (*fsm.State, error) {
	late := time.NewTimer(watchCatchUp)
	defer late.Stop()
	for {
		changed := f.env.Store.Changed()
		state, _, err := f.env.Store.Stale(ctx, watchAge)
		if err != nil || state.Index() >= after {
			return state, err
		}
		if f.env.Leads() == nil {
			if state, err = f.env.Store.Linearizable(ctx); err != nil || state.Index() >= after {
				return state, err
			}
			return nil, api.Errorf(api.Compacted, "index %d has not happened, the keepers are at %d: it is wrong, or from before a restore; read the state and go on from its index", after, state.Index())
		}
		select {
		case <-changed:
		case <-late.C:
			return nil, api.Errorf(api.NotReady, "this keeper is at index %d, not yet at %d: ask another", state.Index(), after)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// filter is what one watch asked for.
type filter struct {
	kinds  []string // none: all
	prefix string   // of the ids of sections
}

func filterOf(r api.WatchRequest, role string) (filter, error) {
	f := filter{kinds: r.Kinds, prefix: string(r.Prefix)}
	for _, kind := range f.kinds {
		if !slices.Contains(api.WatchKinds, kind) {
			return f, api.Errorf(api.BadRequest, "Watch: no kind %q: one of %v", kind, api.WatchKinds)
		}
	}
	if len(f.kinds) > len(api.WatchKinds) {
		return f, api.Errorf(api.BadRequest, "Watch: %d kinds: there are %d", len(f.kinds), len(api.WatchKinds))
	}
	if role == api.RoleAgent || role == api.RoleClient {
		if len(f.kinds) == 0 {
			f.kinds = []string{api.WatchSection}
		} else if !slices.Equal(f.kinds, []string{api.WatchSection}) {
			return f, api.Errorf(api.Forbidden, "Watch: the role %q may watch sections only", role)
		}
	}
	return f, nil
}

// event is one encoded change.
type event struct {
	kind string
	id   string // of a section
	text []byte // JSON
}

func (f *filter) wants(e event) bool {
	return (len(f.kinds) == 0 || slices.Contains(f.kinds, e.kind)) && (e.kind != api.WatchSection || strings.HasPrefix(e.id, f.prefix))
}

// append appends an entry's line if any of its events matches.
func (f *filter) append(dst []byte, c *fsm.Changes) []byte {
	begun := false
	for _, e := range c.Form(eventsOf).([]event) {
		if !f.wants(e) {
			continue
		}
		if begun {
			dst = append(dst, ',')
		} else {
			dst = append(dst, `{"index":`...)
			dst = strconv.AppendUint(dst, c.Index, 10)
			dst = append(dst, `,"events":[`...)
			begun = true
		}
		dst = append(dst, e.text...)
	}
	if begun {
		dst = append(dst, "]}\n"...)
	}
	return dst
}

// eventsOf encodes an entry's changes once for all watches.
func eventsOf(c *fsm.Changes) any {
	events := make([]event, 0, len(c.Rows))
	for _, change := range c.Rows {
		e, ok := viewEvent(change)
		if !ok {
			continue
		}
		text, err := json.Marshal(e)
		if err != nil {
			panic("keeper: encode an event: " + err.Error()) // strings and numbers
		}
		events = append(events, event{kind: e.Kind, id: string(e.ID), text: text})
	}
	return events
}

// viewEvent converts a change. It returns false for rows that cannot be watched.
func viewEvent(c fsm.Change) (api.WatchEvent, bool) {
	e := api.WatchEvent{Deleted: c.Deleted}
	switch row := c.Row.(type) {
	case *fsm.Section:
		e.Kind, e.ID, e.Section, e.Version, e.Timestamp = api.WatchSection, []byte(row.ID), []byte(row.Section), row.Version, row.Timestamp
		if !c.Deleted {
			e.Data = row.Data
		}
	case *fsm.Config:
		e.Kind, e.Key = api.WatchConfig, row.Cluster+"/"+row.ConfigID
	case *fsm.HostGroup:
		e.Kind, e.Key, e.Deleted = api.WatchGroup, row.Name, c.Deleted || row.Removed
		if row.Writable < len(row.Datasources) {
			e.Status = row.Primary()
		}
	case *fsm.Proxy:
		e.Kind, e.Key, e.Status = api.WatchProxy, row.Cluster+"/"+row.ID, row.Status
	case *fsm.Agent:
		e.Kind, e.Key, e.Status = api.WatchAgent, row.Address, row.Status
	case *fsm.Switch:
		e.Kind, e.Key, e.Status = api.WatchSwitch, row.ID, row.State
	default:
		return e, false
	}
	return e, true
}
