package snapshots

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
)

func (m Manifest) key(a backup.Archive, suffix string) string {
	if m.Recipients != "" {
		suffix += crypt.Suffix
	}
	return key(a, m.ClusterID, m.ID, suffix)
}

// State returns the keepers' state, as `zeroctl snapshot save` writes it.
func (m Manifest) State(ctx context.Context, a backup.Archive) ([]byte, error) {
	return m.read(ctx, a, stateSuffix, m.StateSHA256)
}

// Config returns the configuration's YAML.
func (m Manifest) Config(ctx context.Context, a backup.Archive) ([]byte, error) {
	return m.read(ctx, a, configSuffix, m.ConfigSHA256)
}

// Verify compares the snapshot's objects with their checksums. It also decrypts them if the archive has their key.
func (m Manifest) Verify(ctx context.Context, a backup.Archive) error {
	if m.Recipients != "" && a.Keys.Reads(m.Recipients) == nil {
		_, state := m.State(ctx, a)
		_, config := m.Config(ctx, a)
		return errors.Join(state, config)
	}
	return errors.Join(
		download(ctx, a.Store, m.key(a, stateSuffix), m.StateSHA256, io.Discard),
		download(ctx, a.Store, m.key(a, configSuffix), m.ConfigSHA256, io.Discard))
}

func (m Manifest) read(ctx context.Context, a backup.Archive, suffix, sum string) ([]byte, error) {
	name := m.key(a, suffix)
	if err := a.Keys.Reads(m.Recipients); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	var stored bytes.Buffer
	if err := download(ctx, a.Store, name, sum, &stored); err != nil {
		return nil, err
	}
	packed, err := a.Keys.Unseal(stored.Bytes())
	if err != nil {
		return nil, fmt.Errorf("read %s in %s: %w", name, a.Store, err)
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	plain, err := decoder.DecodeAll(packed, nil)
	if err != nil {
		return nil, fmt.Errorf("read %s in %s: %w: %w", name, a.Store, store.ErrCorrupt, err)
	}
	return plain, nil
}

// download copies an object, and fails unless it has the checksum.
func download(ctx context.Context, s store.Store, key, sum string, to io.Writer) error {
	object, err := s.Get(ctx, key)
	if err != nil {
		return err
	}
	defer object.Close()
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(hash, to), object); err != nil {
		return fmt.Errorf("read %s in %s: %w", key, s, err)
	}
	if hex.EncodeToString(hash.Sum(nil)) != sum {
		return fmt.Errorf("read %s in %s: %w: its checksum differs from the manifest's", key, s, store.ErrCorrupt)
	}
	return nil
}
