package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// Admit must precede each upload of data. It refuses plain text in an encrypted archive with crypt.ErrPlainText.
func (a Archive) Admit(ctx context.Context) error { return a.Keys.Admit(ctx, a.Store, a.Group) }

// Reads returns nil if the archive's keys read all these segments. Otherwise the error wraps crypt.ErrNoKey. Reads does no I/O.
func (a Archive) Reads(segments ...Segment) error {
	for _, s := range segments {
		if err := a.Keys.Reads(s.Recipients); err != nil {
			return fmt.Errorf("cannot read the binary log %s of %s: %w", s.File, s.Server, err)
		}
	}
	return nil
}

// verifyStored compares an encrypted object with its manifest. It needs no key.
func (a Archive) verifyStored(ctx context.Context, s Segment) error {
	key := a.dataKey(s.object())
	body, err := a.Store.Get(ctx, key)
	if err != nil {
		return err
	}
	defer body.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, io.LimitReader(body, s.Stored+1))
	if err == nil && (size != s.Stored || hex.EncodeToString(sum.Sum(nil)) != s.SHA256) {
		return fmt.Errorf("%s: %w: its size or SHA-256 differs from its manifest", key, store.ErrCorrupt)
	}
	return err
}
