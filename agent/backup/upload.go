package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// uploader writes one server's segments. It is safe for concurrent use.
type uploader struct {
	Archive
	server string
	stored prometheus.Counter
	gap    func(why string)
	// unfiltered is asked after a segment was scanned, so no filter comes too late. It may be nil.
	unfiltered func(context.Context) error
	lastLook   look // the last complete round of continuous mode, which alone sets it
}

// put stores a scanned segment, and then its manifest. It returns the completed manifest.
func (u *uploader) put(ctx context.Context, f *logFile, s Segment) (Segment, error) {
	s, err := u.putData(ctx, f, s)
	if err != nil {
		return s, err
	}
	return s, u.putManifest(ctx, s)
}

func (u *uploader) putData(ctx context.Context, f *logFile, s Segment) (Segment, error) {
	if u.unfiltered != nil {
		if err := u.unfiltered(ctx); err != nil {
			return s, err
		}
	}
	if err := u.Admit(ctx); err != nil {
		return s, err
	}
	sum, plain, body := sha256.New(), f.content(s.From, s.To), &meter{}
	if s.Recipients = u.Keys.Recipients(); s.Recipients != "" {
		s.Format, body.sum = max(s.Format, encryptedFormat), sum
	} else {
		plain = io.TeeReader(plain, sum)
	}
	packed, err := compress(plain, s.Size)
	if err != nil {
		return s, err
	}
	defer packed.Close()
	sealed, own, err := u.Keys.Encrypt(packed)
	if err != nil {
		return s, err
	}
	s.own, body.ReadCloser = own, io.NopCloser(sealed)
	if err := u.Store.Put(ctx, u.dataKey(s.object()), body); err != nil {
		return s, err
	}
	u.stored.Add(float64(body.bytes))
	s.Server, s.SHA256, s.Stored, s.Archived = u.server, hex.EncodeToString(sum.Sum(nil)), body.bytes, time.Now().UTC()
	s.hashed = true
	return s, nil
}

func (u *uploader) putManifest(ctx context.Context, s Segment) error {
	return store.PutJSON(ctx, u.Store, u.key(s.span(), manifestSuffix), s)
}

// verify reads a segment back, and compares it with the file. It uploads a damaged object once more, and updates s.
func (u *uploader) verify(ctx context.Context, f *logFile, s *Segment) error {
	err := u.readBack(ctx, f, *s)
	if !damaged(err) {
		return err
	}
	fresh, err := u.rescan(f, *s) // the object may be the only good copy
	if err == nil {
		fresh, err = u.put(ctx, f, fresh)
	}
	if err != nil {
		return err
	}
	old := s.object()
	*s = fresh
	if err = u.readBack(ctx, f, *s); errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("%w: the storage lost a confirmed upload: %v", store.ErrCorrupt, err)
	}
	if err == nil && old != s.object() {
		return u.Store.Delete(ctx, u.dataKey(old))
	}
	return err
}

// rescan reads a segment's bytes from the local file again. It fails if they no longer match the manifest.
// An encrypted segment's manifest has no checksum of the content, so the events' own checksums, the GTIDs, sizes and times decide.
func (u *uploader) rescan(f *logFile, s Segment) (Segment, error) {
	fresh, err := f.scan(s.From, s.To, s.Before, u.outline(0)) // a segment that was plain text may have more than maxRuns
	if err != nil && err != io.EOF && !torn(err) {
		return s, err
	}
	same := err == nil && fresh.To == s.To && fresh.Size == s.Size && fresh.After == s.After && fresh.Transactions == s.Transactions &&
		fresh.FirstTime.Equal(s.FirstTime) && fresh.LastTime.Equal(s.LastTime)
	if same && s.Recipients == "" {
		sum := sha256.New()
		if _, err := io.Copy(sum, f.content(s.From, s.To)); err != nil {
			return s, err
		}
		same = hex.EncodeToString(sum.Sum(nil)) == s.SHA256
	}
	if !same {
		tool := "mariadb-binlog"
		if f.mySQL {
			tool = "mysqlbinlog"
		}
		return s, fmt.Errorf("%s differs from %s: check both with %s", f.Name(), u.key(s.span(), manifestSuffix), tool)
	}
	fresh.Clock = s.Clock
	return fresh, nil
}

func (u *uploader) readBack(ctx context.Context, f *logFile, s Segment) error {
	stored, err := u.manifest(ctx, s.span())
	if err != nil {
		return err
	}
	if stored.SHA256 != s.SHA256 || stored.Before != s.Before || stored.After != s.After || stored.Outline != s.Outline && s.MySQL() || stored.Recipients != s.Recipients {
		return fmt.Errorf("%s: %w", u.key(s.span(), manifestSuffix), store.ErrCorrupt)
	}
	a := u.Archive
	a.Keys = cmp.Or(s.own, a.Keys)
	if a.Reads(stored) != nil {
		if _, err := u.rescan(f, stored); err != nil {
			return err
		}
		return a.verifyStored(ctx, stored)
	}
	object, err := a.open(ctx, stored, stored)
	if err != nil {
		return err
	}
	defer object.Close()
	if s.hashed && s.Recipients == "" { // the comparison with the file proves as much
		object.sum = nil
	}
	same, err := equal(object, f.content(s.From, s.To))
	if err == nil && !same {
		return fmt.Errorf("%s: %w: it differs from %s", u.dataKey(s.object()), store.ErrCorrupt, f.Name())
	}
	return err
}

// equal compares two streams to their ends.
func equal(object, file io.Reader) (bool, error) {
	got, want := make([]byte, chunkSize), make([]byte, chunkSize+1)
	for {
		n, err := object.Read(got)
		ended := err == io.EOF
		if err != nil && !ended {
			return false, err
		}
		size := n
		if ended {
			size++ // shows a longer file
		}
		if size, err = io.ReadFull(file, want[:size]); err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return false, err
		}
		if same := bytes.Equal(got[:n], want[:size]); ended || !same {
			return same, nil
		}
	}
}
