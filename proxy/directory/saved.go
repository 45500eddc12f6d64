package directory

import (
	"context"
	"encoding/json"
	"errors"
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
)

// saved is the content of the file. Tokens are digests.
type saved struct {
	Services []api.Service `json:"services"`
}

// KeepServices saves the services in a file until ctx ends. If no leader answers in the first three seconds,
// the directory serves the file's services until a leader answers.
func (d *Directory) KeepServices(ctx context.Context, path string) {
	select {
	case <-time.After(restoreAfter):
		if err := d.restore(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			d.log.Warn("cannot read the saved services: the proxy has none until a keeper answers", "file", path, "error", err)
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
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.moved != d.loaded || len(file.Services) == 0 { // the first update replaces moved
		return nil
	}
	for _, row := range file.Services {
		d.services[row.Name] = &row
	}
	d.log.Warn("no keeper answers: serving the saved services", "file", path, "services", len(file.Services))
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
		var retry <-chan time.Time
		if err := d.save(path); err != nil {
			d.log.Warn("cannot save the services for a restart without keepers; trying again", "error", err)
			retry = time.After(saveRetry)
		}
		select {
		case <-changed:
		case <-retry:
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
	var file saved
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
