package proxysecrets

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	folder = "fleet-secrets"
	// prefix is that folder in the package's data directory. A proxy with another --data uses its own folder instead.
	prefix = "/var/lib/zero/proxy/" + folder + "/"

	fetchTimeout = 2 * time.Second
	// failurePause is how long a timeout counts for every name, because a configuration may have a thousand.
	failurePause = time.Second
	// pruneEvery is how long a file may go unread. A proxy reads those of its configuration every few seconds.
	pruneEvery = time.Hour
)

// Ref returns the reference with which a configuration names a secret.
func Ref(name string) string { return "${file:" + prefix + name + "}" }

// NameIn returns the secret that a reference names, if the keepers carry it.
func NameIn(ref string) (name string, ok bool) {
	name, ok = strings.CutPrefix(strings.TrimSuffix(ref, "}"), "${file:"+prefix)
	return name, ok && !strings.Contains(name, "/")
}

// Files is a proxy's folder of secrets. It is safe for concurrent use.
type Files struct {
	DataDir  string
	Keepers  rpc.Sender
	ReadFile func(path string) ([]byte, error)
	Log      hclog.Logger

	mu       sync.Mutex
	failure  error
	failedAt time.Time
	read     map[string]bool // since prunedAt
	prunedAt time.Time
}

// Read returns the content of the file that a reference names, and first fetches a secret that the proxy lacks.
func (f *Files) Read(path string) ([]byte, error) {
	name, carried := NameIn("${file:" + path + "}")
	if !carried || f.DataDir == "" {
		return f.ReadFile(path)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	dir := filepath.Join(f.DataDir, folder)
	f.prune(dir, name)
	content, err := f.ReadFile(filepath.Join(dir, name))
	if !errors.Is(err, fs.ErrNotExist) {
		return content, err
	}
	if content, err = f.fetch(name); err != nil {
		// The keepers' code is dropped, because the proxy's caller would take it for the proxy's own answer.
		return nil, errors.New("fetch it from the keepers: " + err.Error())
	}
	if err := store(dir, name, content); err != nil {
		return nil, fmt.Errorf("store the fetched secret: %w", err)
	}
	return content, nil
}

// Store replaces the copy of a secret.
func (f *Files) Store(name, value string) error {
	if f.DataDir == "" {
		return errors.New("the proxy has no --data to keep secrets in")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return store(filepath.Join(f.DataDir, folder), name, []byte(value+"\n"))
}

func (f *Files) fetch(name string) ([]byte, error) {
	if time.Since(f.failedAt) < failurePause {
		return nil, f.failure
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	var secret api.Secret
	err := rpc.Call(ctx, f.Keepers, api.SecretGet, nil, api.SecretRequest{Name: name}, &secret)
	if err != nil && ctx.Err() != nil {
		f.failure, f.failedAt = err, time.Now()
	}
	return []byte(secret.Value + "\n"), err
}

func store(dir, name string, content []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := durable.SyncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return durable.Write(filepath.Join(dir, name), content, 0o600)
}

// prune notes a reading, and deletes the files that were not read for pruneEvery.
func (f *Files) prune(dir, name string) {
	if f.read == nil {
		f.read, f.prunedAt = map[string]bool{}, time.Now()
	}
	f.read[name] = true
	if time.Since(f.prunedAt) < pruneEvery {
		return
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !f.read[e.Name()] {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Log.Warn("cannot delete the passwords that the configuration no longer names", "error", err)
	}
	f.read, f.prunedAt = map[string]bool{name: true}, time.Now()
}
