package clients

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// Removing a replication filter brings no row back, and the GTIDs never showed the gap. So a replica's filters stay in its
// view until a clone replaces its data, or it becomes the primary. After a rebuild by hand an operator runs zeroctl repair rebuilt.

const (
	filtersFile = "filters.json"
	removed     = " (removed, but the server was not rebuilt)"
)

func (w *Watcher) filtersPath() string { return filepath.Join(w.cfg.Dir, filtersFile) }

// withPastFilters stores a replica's new filters, and returns its filters together with the removed ones.
func (w *Watcher) withPastFilters(present map[string]string, leads bool) (map[string]string, error) {
	if leads {
		return present, w.ForgetFilters()
	}
	w.filing.Lock()
	defer w.filing.Unlock()
	var past map[string]string
	if _, err := durable.ReadJSON(w.filtersPath(), &past); err != nil {
		return nil, fmt.Errorf("read the server's past filters: %w", err)
	}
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
	if !maps.Equal(stored, past) {
		if err := durable.WriteJSON(w.filtersPath(), stored); err != nil { // the present filters must be reported all the same
			w.cfg.Log.Error("the agent would not notice the removal of this server's filters", "error", err)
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

// ForgetFilters records that the server's data lacks nothing because of a past filter.
func (w *Watcher) ForgetFilters() error {
	w.filing.Lock()
	defer w.filing.Unlock()
	if _, err := os.Lstat(w.filtersPath()); errors.Is(err, fs.ErrNotExist) { // a read-only disk refuses even that removal
		return nil
	}
	return os.Remove(w.filtersPath())
}
