package directory

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	// restoreAfter is the leader's head start. The file may hold a token that was revoked while the proxy was down.
	restoreAfter = 3 * time.Second
	// saveRetry is the wait after a failed save.
	saveRetry = 10 * time.Second
	// maxSavedAge bounds how long a forgotten or unwritable file can bring back a revoked token.
	maxSavedAge = 24 * time.Hour
	// saveEvery keeps the file young while nothing changes.
	saveEvery = time.Hour
)

// saved is the content of the file. Tokens are digests.
type saved struct {
	Confirmed time.Time     `json:"confirmed"` // by a leader
	Services  []api.Service `json:"services"`
}

// KeepServices saves the services in a file until ctx ends. If no fetch succeeds in the first three seconds,
// the directory serves the file's services until a fetch succeeds.
func (d *Directory) KeepServices(ctx context.Context, path string) {
	select {
	case <-time.After(restoreAfter):
		if err := d.restore(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			d.log.Warn("cannot use the saved services: the proxy has none until a keeper answers", "file", path, "error", err)
		}
	case <-d.loaded:
	case <-ctx.Done():
	}
	select {
	case <-d.loaded:
		d.saveChanges(ctx, path)
	case <-ctx.Done():
	}
}

// restore leaves the position at zero, so that the leader's first answer replaces all rows.
func (d *Directory) restore(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var file saved
	if err := json.Unmarshal(text, &file); err != nil {
		return err
	}
	age := time.Since(file.Confirmed).Round(time.Second)
	if age > maxSavedAge {
		return fmt.Errorf("a leader confirmed them %v ago, and the limit is %v", age, maxSavedAge)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.moved != d.loaded || len(file.Services) == 0 { // the first update replaces moved
		return nil
	}
	for _, row := range file.Services {
		d.services[row.Name] = &row
	}
	d.log.Warn("the keepers are unreachable or refuse this proxy: serving the saved services", "file", path, "age", age, "services", len(file.Services))
	return nil
}

func (d *Directory) saveChanges(ctx context.Context, path string) {
	changed := make(chan struct{}, 1)
	defer d.Subscribe(func(u Update) {
		if len(u.Services) > 0 && len(changed) == 0 { // calls never overlap
			changed <- struct{}{}
		}
	})()
	for {
		wait := saveEvery
		if err := d.save(path); err != nil {
			d.log.Warn("cannot save the services for a restart without keepers; trying again", "error", err)
			wait = saveRetry
		}
		select {
		case <-changed:
		case <-time.After(wait):
		case <-ctx.Done():
			if len(changed) == 0 {
				return
			}
			<-changed
		}
	}
}

// save removes a file that it cannot replace, because the old content may admit a revoked token.
func (d *Directory) save(path string) error {
	file := saved{Confirmed: *d.fetched.Load()}
	for _, row := range d.Services() {
		file.Services = append(file.Services, *row)
	}
	err := durable.WriteJSON(path, file)
	if err != nil {
		if stays := os.Remove(path); !errors.Is(stays, fs.ErrNotExist) {
			return errors.Join(err, stays)
		}
	}
	return err
}
