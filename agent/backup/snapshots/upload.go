package snapshots

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// abandoned is the age at which objects without a manifest belong to no running upload.
const abandoned = 2 * roundLimit

// upload stores a new snapshot, and reads it back. The state waits in a file below dir, so that no keeper waits for the storage.
func upload(ctx context.Context, a backup.Archive, from source, l live, dir string, now time.Time) (Manifest, error) {
	now = now.UTC().Truncate(time.Millisecond)
	m := Manifest{
		Format: format, ID: now.Format(idTime) + "-" + rand.Text()[:6], Time: now,
		ClusterID: l.clusterID, Cluster: l.config.Cluster, ConfigID: l.config.ConfigID, Recipients: a.Keys.Recipients(),
	}
	if err := a.Keys.Admit(ctx, a.Store, a.Group); err != nil {
		return m, err
	}
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(256<<10))
	if err != nil {
		return m, err
	}
	config := packer.EncodeAll([]byte(l.config.Content), nil)
	state, err := namelessFile(dir)
	if err != nil {
		return m, err
	}
	defer state.Close()
	m.Index, err = from.save(ctx, func() (io.Writer, error) {
		packer.Reset(state)
		_, err := state.Seek(0, io.SeekStart)
		return packer, errors.Join(err, state.Truncate(0))
	})
	if err != nil {
		return m, err
	}
	if err := packer.Close(); err != nil {
		return m, fmt.Errorf("save the keepers' state: %w", err)
	}
	if _, err := state.Seek(0, io.SeekStart); err != nil {
		return m, err
	}
	if m.StateSHA256, err = put(ctx, a, m.key(a, stateSuffix), state); err != nil {
		return m, err
	}
	if m.ConfigSHA256, err = put(ctx, a, m.key(a, configSuffix), bytes.NewReader(config)); err != nil {
		return m, err
	}
	if err := m.Verify(ctx, a); err != nil {
		return m, err
	}
	return m, store.PutJSON(ctx, a.Store, key(a, m.ClusterID, m.ID, manifestSuffix), m)
}

// namelessFile returns a file that vanishes when it is closed, or when the process dies.
func namelessFile(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, ".snapshot-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// put encrypts and stores an object, and returns its checksum.
func put(ctx context.Context, a backup.Archive, key string, plain io.Reader) (string, error) {
	object, _, err := a.Keys.Encrypt(plain)
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	if err := a.Store.Put(ctx, key, io.TeeReader(object, hash)); err != nil {
		return "", err
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// expire deletes the listed objects, except those of the kept snapshots and of uploads that may be running.
func expire(ctx context.Context, s store.Store, objects []store.Object, kept []Entry, now time.Time) error {
	all := complete(objects)
	// A snapshot's manifest sorts before its data, so no manifest outlives its data.
	for _, o := range objects {
		e, ok := entryOf(o.Key)
		running := !slices.Contains(all, e) && now.Sub(e.Time) < abandoned
		if !ok || running || slices.Contains(kept, e) {
			continue
		}
		if err := s.Delete(ctx, o.Key); err != nil {
			return fmt.Errorf("delete an old snapshot: %w", err)
		}
	}
	return nil
}
