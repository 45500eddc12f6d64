package full

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"hash"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// partWriter fills one part while it uploads the previous parts.
type partWriter struct {
	*window
	archive  backup.Archive
	manifest *Manifest
	filling  []byte
	sum      hash.Hash
	hashed   chan struct{} // closed when sum has all parts that were sent
	err      error         // of the first failed upload
}

func newPartWriter(ctx context.Context, a backup.Archive, m *Manifest) (*partWriter, error) {
	window, err := newWindow(ctx)
	if err != nil {
		return nil, err
	}
	w := &partWriter{window: window, archive: a, manifest: m, filling: window.buffer(), sum: sha256.New(), hashed: make(chan struct{})}
	close(w.hashed)
	return w, nil
}

func (w *partWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(w.filling) == partSize {
			w.send()
			for w.filling = w.buffer(); w.filling == nil; w.filling = w.buffer() {
				w.confirm()
			}
		}
		if w.err != nil {
			return 0, w.err
		}
		n := min(len(rest), partSize-len(w.filling))
		w.filling, rest = append(w.filling, rest[:n]...), rest[n:]
	}
	return len(p), nil
}

// send starts the upload of the filled part, once the window has room.
func (w *partWriter) send() {
	for w.full() || w.ready() {
		w.confirm()
	}
	part, key := w.filling, partKey(w.archive, w.manifest.ID, w.manifest.Parts)
	w.manifest.Parts++
	w.manifest.Stored += int64(len(part))
	earlier, hashed := w.hashed, make(chan struct{})
	w.hashed = hashed
	w.start(func(ctx context.Context) ([]byte, error) {
		<-earlier
		w.sum.Write(part)
		close(hashed)
		if err := ctx.Err(); err != nil {
			return part, err
		}
		return part, history.Retry(ctx, func() error { return w.archive.Store.Put(ctx, key, bytes.NewReader(part)) })
	})
}

// confirm waits for the oldest upload. Its failure cancels the others.
func (w *partWriter) confirm() {
	part, err := w.finish()
	w.release(part)
	if err != nil && w.err == nil {
		w.err = err
		w.cancel()
	}
}

// flush sends the last part, waits for all uploads, and completes the manifest.
func (w *partWriter) flush() error {
	for w.send(); len(w.running) > 0; {
		w.confirm()
	}
	w.manifest.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	return w.err
}
