package full

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// partReader joins the parts of a backup. It downloads the next parts while one is read.
type partReader struct {
	*window
	archive      backup.Archive
	manifest     Manifest
	sum          hash.Hash
	part, unread []byte
	requested    int   // parts
	err          error // of the download
}

func newPartReader(ctx context.Context, a backup.Archive, m Manifest) (*partReader, error) {
	window, err := newWindow(ctx)
	return &partReader{window: window, archive: a, manifest: m, sum: sha256.New()}, err
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 && r.err == nil {
		if r.part != nil {
			r.release(r.part)
			r.part = nil
		}
		r.request()
		if len(r.running) == 0 {
			return 0, io.EOF
		}
		if r.part, r.err = r.finish(); r.err == nil {
			r.request()
			r.sum.Write(r.part)
			r.unread = r.part
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, r.err
}

// request starts downloads of the next parts, until as many are under way as the window allows.
func (r *partReader) request() {
	for ; r.requested < r.manifest.Parts && !r.full(); r.requested++ {
		buffer, key := r.buffer(), partKey(r.archive, r.manifest.ID, r.requested)
		if buffer == nil {
			return
		}
		r.start(func(ctx context.Context) (part []byte, err error) {
			err = history.Retry(ctx, func() (err error) {
				part, err = fetch(ctx, r.archive.Store, key, buffer[:partSize])
				return err
			})
			return part, err
		})
	}
}

// fetch reads an object into buffer. Only io.EOF is its end: io.ReadFull would hide a broken connection.
func fetch(ctx context.Context, from store.Store, key string, buffer []byte) ([]byte, error) {
	body, err := from.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	size := 0
	for n := 0; size < len(buffer) && err == nil; size += n {
		n, err = body.Read(buffer[size:])
	}
	if err == nil {
		if _, err = io.CopyN(io.Discard, body, 1); err == nil {
			return nil, fmt.Errorf("%s: %w: it is larger than a part", key, store.ErrCorrupt)
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return buffer[:size], nil
}
