package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
)

// Directory keeps each set in a subdirectory. It also reads Secrets that Kubernetes has mounted there.
type Directory string

// Place implements Store.
func (d Directory) Place(set string) string { return filepath.Join(string(d), set) }

// Volumes implements Store. A directory knows of none.
func (Directory) Volumes(context.Context) ([]string, error) { return nil, nil }

// Read implements Store. An empty directory counts as missing, because Docker creates one for a mount.
func (d Directory) Read(_ context.Context, set string) (Files, error) {
	entries, err := os.ReadDir(d.Place(set))
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%s is empty: %w", d.Place(set), fs.ErrNotExist)
	}
	files := Files{}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") || e.IsDir() {
			continue
		}
		if files[e.Name()], err = durable.Read(filepath.Join(d.Place(set), e.Name())); err != nil {
			return nil, errors.New(err.Error()) // a broken link does not mean that the set is missing
		}
	}
	return files, nil
}

// Need is Read for a set that must have the named files.
func (d Directory) Need(ctx context.Context, set string, names ...string) (Files, error) {
	files, err := d.Read(ctx, set)
	for _, name := range names {
		if err == nil && files.Text(name) == "" {
			err = fmt.Errorf("%s is missing or empty", filepath.Join(d.Place(set), name))
		}
	}
	return files, err
}

// Create implements Store. The files' owner and group can read them.
func (d Directory) Create(_ context.Context, set string, files Files) (err error) {
	if err := os.MkdirAll(string(d), 0o750); err != nil {
		return err
	}
	draft, err := os.MkdirTemp(string(d), "."+set+".")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(draft)) }()
	for name, content := range files {
		if err := durable.Write(filepath.Join(draft, name), content, 0o640); err != nil {
			return err
		}
	}
	if err := os.Chmod(draft, 0o750); err != nil {
		return err
	}
	if err := os.Remove(d.Place(set)); err != nil && !errors.Is(err, fs.ErrNotExist) { // fails with fs.ErrExist unless it is empty
		return err
	}
	if err := os.Rename(draft, d.Place(set)); err != nil {
		return err
	}
	return durable.SyncDir(string(d))
}
