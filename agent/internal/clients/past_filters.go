package clients

import (
	"context"
	"maps"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

// Removing a replication filter brings no row back, and the GTIDs never showed the gap. So a replica's filters stay in its
// view until a clone replaces its data, or it becomes the primary. After a rebuild by hand an operator runs zeroctl repair rebuilt.

const removed = " (removed, but the server was not rebuilt)"

// pastFilters is the content of filters.json: the values by the variables' names.
type pastFilters map[string]string

// AssumeWorst stands in for a filter, because only a filter creates the file. Status and dry runs then show what a failover
// would find.
func (p *pastFilters) AssumeWorst(cause error) {
	*p = pastFilters{"replicate_*": "unknown: " + cause.Error()}
}

func (w *Watcher) filtersFile() statefile.File { return statefile.Filters.In(w.cfg.Dir) }

// withPastFilters stores a replica's new filters, and returns its filters together with the removed ones.
func (w *Watcher) withPastFilters(present map[string]string, leads bool) (map[string]string, error) {
	w.filing.Lock()
	defer w.filing.Unlock()
	if leads {
		return present, w.filtersFile().Remove()
	}
	var past pastFilters
	_, unreadable := w.filtersFile().Read(&past) // past reports the error
	all, stored := map[string]string{}, map[string]string{}
	for name, value := range past {
		all[name], stored[name] = value+removed, value
	}
	for name, value := range present {
		all[name] = value
		if strings.Contains(name, "replicate_") {
			stored[name] = value
		}
	}
	if unreadable == nil && !maps.Equal(stored, past) {
		if err := w.filtersFile().Write(stored); err != nil { // the present filters must be reported all the same
			w.cfg.Log.Error("the next agent process may not notice the removal of this server's filters", "error", err)
		}
	}
	if len(past) == 0 {
		return present, nil
	}
	return all, nil
}

// ReadFilters reads a replica's filters now, and adds the removed ones. Without a Watcher there is no reading.
func (w *Watcher) ReadFilters(ctx context.Context, read func(context.Context) (map[string]string, error)) *api.FilterReading {
	if w == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	filters, err := read(ctx)
	if err == nil {
		filters, err = w.withPastFilters(filters, false)
	}
	if err != nil {
		return &api.FilterReading{Error: err.Error()}
	}
	return &api.FilterReading{Filters: filters}
}
