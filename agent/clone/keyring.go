package clone

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
)

// keyring is the file of a MySQL server's component_keyring_file, or empty. The server reads that file only at its start.
// So the master keys of restored data wait in a file beside it, until a rewind has stopped the server.
type keyring string

// findKeyring also adds the key file to the layout's host files, because it may lie in the data directory.
func findKeyring(ctx context.Context, server *mysql.Server, l *mysql.Layout) (keyring, error) {
	if l.Version.Flavor != mysql.MySQL {
		return "", nil
	}
	source, err := mysql.KeyFinder(ctx, server)()
	if err != nil || source.File == "" {
		return "", err
	}
	l.HostFiles = append([]string{source.File}, l.HostFiles...)
	if source.Plugin {
		return "", nil
	}
	return keyring(source.File), nil
}

func (k keyring) waitingFile() string {
	if k == "" {
		return ""
	}
	return string(k) + ".zero-rewind.key"
}

// waits is false for a directory that is closed to the agent, because no restore could write there.
func (k keyring) waits() bool {
	_, err := os.Stat(k.waitingFile())
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission)
}

// waiting returns the keys of the restored data, or nil. It fails unless the keyring can take them.
func (k keyring) waiting() (*atrest.Keyring, error) {
	if !k.waits() {
		return nil, nil
	}
	keys, err := atrest.Source{File: k.waitingFile()}.Keyring()
	if err == nil {
		err = keys.Fits(string(k))
	}
	if err != nil {
		return nil, fmt.Errorf("the master keys of the restored data: %w", err)
	}
	return &keys, nil
}

// install adds the waiting keys. The present ones stay, because the old data needs them.
func (k keyring) install() error {
	keys, err := k.waiting()
	if keys == nil {
		return err
	}
	return keys.AddTo(string(k), -1, -1)
}

func (k keyring) discard() error {
	if !k.waits() {
		return nil
	}
	return os.Remove(k.waitingFile())
}
