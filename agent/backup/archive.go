package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	format = 1 // of manifests
	// encryptedFormat makes a release without encryption stop at the manifest. It would take the object for a damaged one.
	encryptedFormat = 2
	// MySQLFormat marks every manifest of a MySQL archive, with or without encryption. A release without MySQL stops at it.
	MySQLFormat = 3

	dataSuffix     = ".zst"
	manifestSuffix = ".json"

	manifestReaders = 8
	listAttempts    = 5
)

// Archive holds the binary logs of a host group. Every server archives its own logs, so a transaction may occur several times.
type Archive struct {
	Store store.Store
	Group string
	Keys  *crypt.Keys // nil: the archive is written in plain text, and its encrypted objects are unreadable
}

// Segment is the manifest of a part of one binary log file.
type Segment struct {
	Format   int    `json:"format"`
	Log      string `json:"log"` // the file's identity
	Server   string `json:"server"`
	ServerID uint32 `json:"serverId"`
	File     string `json:"file"`
	From     int64  `json:"from"` // offsets in the file
	To       int64  `json:"to"`

	Before       string    `json:"before"` // the GTID state at From: gtid_binlog_state, or gtid_executed on MySQL
	After        string    `json:"after"`  // the GTID state at To
	Transactions int       `json:"transactions"`
	FirstGTID    string    `json:"firstGtid,omitempty"`
	LastGTID     string    `json:"lastGtid,omitempty"`
	FirstTime    time.Time `json:"firstTime,omitzero"` // the earliest time of a transaction
	LastTime     time.Time `json:"lastTime,omitzero"`  // the latest
	// Incident marks a segment without transactions at a file's end. The server failed to log some changes at FirstTime.
	Incident bool `json:"incident,omitempty"`
	// LostEvents marks a segment with such a report among its transactions. Earlier releases do not set it.
	LostEvents bool `json:"lostEvents,omitempty"`

	Size     int64     `json:"size"`   // bytes before compression
	Stored   int64     `json:"stored"` // bytes after compression
	SHA256   string    `json:"sha256"` // before compression; with Recipients, of the stored object, so that it confirms no guess at the content
	Archived time.Time `json:"archived"`
	// Clock says when the agent saw the transactions commit whose timestamps contradict it. Only a MariaDB primary's segment has one.
	Clock string `json:"clock,omitempty"`

	Recipients crypt.Recipients `json:"recipients,omitempty"` // empty: plain text
	// Outline stands in for an encrypted segment in which a domain's writer changes. See Landmarks.
	// A MySQL segment always has one: see Runs.
	Outline    string `json:"outline,omitempty"`
	ServerUUID string `json:"serverUuid,omitempty"` // only on MySQL

	hashed   bool        // this process has computed SHA256 from the bytes that it uploaded
	verified bool        // this process has read it back, so the smaller segments inside it may be removed
	own      *crypt.Keys // reads the encrypted object that this process has uploaded
	fold     *stretch    // see Folded
	summed   int         // see Summary
	in       *storedLog  // nil unless the segment is from an overview
	bare     bool        // that overview has found the manifest without its data
}

// span is a segment's file and byte range, which a listing of the storage gives without reading the manifest.
type span struct {
	log      string
	from, to int64
}

func (s Segment) span() span { return span{s.Log, s.From, s.To} }

func (s span) contains(o span) bool { return s.log == o.log && s.from <= o.from && o.to <= s.to }

func (a Archive) dir(log string) string { return path.Join(store.Name(a.Group), "binlog", log) }

func (a Archive) key(s span, suffix string) string {
	return fmt.Sprintf("%s/%012d-%012d%s", a.dir(s.log), s.from, s.to, suffix)
}

// object is the data of a segment.
type object struct {
	span
	encrypted bool
}

func (s Segment) object() object { return object{s.span(), s.Recipients != ""} }

func (a Archive) dataKey(o object) string {
	if o.encrypted {
		return a.key(o.span, dataSuffix+crypt.Suffix)
	}
	return a.key(o.span, dataSuffix)
}

// listing describes the objects of a log, or of all logs.
type listing struct {
	manifests []span           // sorted by log, from and to
	data      map[object]int64 // stored bytes
}

func (a Archive) list(ctx context.Context, log string) (listing, error) {
	objects, err := a.Store.List(ctx, a.dir(log))
	return a.listingOf(objects), err
}

func (a Archive) listingOf(objects []store.Object) listing {
	l := listing{data: map[object]int64{}}
	for _, o := range objects {
		s := span{log: path.Base(path.Dir(o.Key))}
		if _, err := fmt.Sscanf(path.Base(o.Key), "%d-%d.", &s.from, &s.to); err != nil || s.from < 0 || s.from >= s.to {
			continue // not ours
		}
		switch o.Key {
		case a.key(s, manifestSuffix):
			l.manifests = append(l.manifests, s)
		case a.key(s, dataSuffix):
			l.data[object{s, false}] = o.Size
		case a.dataKey(object{s, true}):
			l.data[object{s, true}] = o.Size
		}
	}
	return l
}

// bare reports whether the listing lacks a segment's data.
func (l listing) bare(s span) bool {
	_, plain := l.data[object{s, false}]
	_, encrypted := l.data[object{s, true}]
	return !plain && !encrypted
}

// whole reports whether one file's manifests leave no hole, and have their data.
func (l listing) whole() bool {
	var end int64
	for _, s := range l.manifests {
		if s.from > end || l.bare(s) {
			return false
		}
		end = max(end, s.to)
	}
	return true
}

func (a Archive) manifest(ctx context.Context, s span) (Segment, error) {
	var seg Segment
	key := a.key(s, manifestSuffix)
	if err := store.GetJSON(ctx, a.Store, key, &seg); err != nil {
		return Segment{}, err
	}
	if seg.Format > MySQLFormat {
		return Segment{}, fmt.Errorf("%s has format %d: upgrade zero", key, seg.Format)
	}
	if seg.span() != s || !seg.valid() {
		return Segment{}, fmt.Errorf("%s: %w: it is not this segment's manifest", key, store.ErrCorrupt)
	}
	return seg, nil
}

// valid reports whether the manifest's GTIDs are readable, and of its format's flavour.
func (s Segment) valid() bool {
	if s.MySQL() {
		_, err := s.Runs()
		return err == nil
	}
	both := stateOf(s.Before).Union(stateOf(s.After))
	return both.Err() == nil && !both.IsMySQL()
}

// stateOf reads a GTID state of either flavour. Unreadable text gives an unknown set.
func stateOf(text string) gtid.Set {
	state, _ := gtid.ParseState(text)
	return state
}

// Segments returns the segments of all servers, ordered by their files' second of creation, by name and by offset.
// Only the GTIDs give the order of the transactions, because a reset begins the names again.
// If manifests are damaged, Segments returns the other segments and an error that wraps store.ErrCorrupt.
func (a Archive) Segments(ctx context.Context) ([]Segment, error) {
	known := map[span]Segment{}
	for attempt := 1; ; attempt++ {
		l, err := a.list(ctx, "")
		if err != nil {
			return nil, err
		}
		segments, errs, err := a.manifests(ctx, l.manifests, known)
		if err != nil {
			return nil, err
		}
		segments = slices.DeleteFunc(segments, func(s Segment) bool { return s.Log == "" })
		// A vanished segment was merged into a segment that this listing may lack.
		vanished := func(err error) bool { return errors.Is(err, store.ErrNotFound) }
		if !slices.ContainsFunc(errs, vanished) || attempt == listAttempts {
			return segments, errors.Join(slices.DeleteFunc(errs, vanished)...)
		}
		for _, s := range segments {
			known[s.span()] = s
		}
	}
}

// manifests reads the unknown manifests concurrently. errs tells which are damaged or missing. Other errors end the call.
func (a Archive) manifests(ctx context.Context, spans []span, known map[span]Segment) (segments []Segment, errs []error, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	segments, errs = make([]Segment, len(spans)), make([]error, len(spans))
	var readers sync.WaitGroup
	for first := range manifestReaders {
		readers.Go(func() {
			for i := first; i < len(spans) && ctx.Err() == nil; i += manifestReaders {
				if segments[i] = known[spans[i]]; segments[i].Log == "" {
					segments[i], errs[i] = a.manifest(ctx, spans[i])
				}
				if errs[i] != nil && !damaged(errs[i]) {
					cancel(errs[i])
				}
			}
		})
	}
	readers.Wait()
	return segments, errs, context.Cause(ctx)
}

// damaged reports whether err blames an object, and not the way to the storage.
func damaged(err error) bool {
	return errors.Is(err, store.ErrCorrupt) || errors.Is(err, store.ErrNotFound)
}

// Remove deletes a segment, the manifest first.
func (a Archive) Remove(ctx context.Context, s Segment) error { return a.remove(ctx, s.object()) }

func (a Archive) remove(ctx context.Context, o object) error {
	if err := a.Store.Delete(ctx, a.key(o.span, manifestSuffix)); err != nil {
		return err
	}
	return a.Store.Delete(ctx, a.dataKey(o))
}

// name tells archives apart.
func (a Archive) name() string { return a.Group + " in " + a.Store.String() }
