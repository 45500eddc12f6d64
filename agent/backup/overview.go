package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync/atomic"

	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	logReaders = 12 // files that are listed or read at once
	// recentObjects is how many of the newest objects every reader compares with the index. A smaller archive is compared whole.
	recentObjects = 30_000
	// sharedListing bounds the objects of one hour's files that are listed together.
	sharedListing = 5000
	// saveEvery is the number of files without a line in the index after which a rebuild saves its work.
	saveEvery = 500
)

// fingerprint stands for the names, sizes and times of a file's objects. Every upload, merge and deletion changes it,
// also one by an agent that knows no index.
type fingerprint struct {
	Objects int    `json:"objects"`
	Sum     string `json:"sum"`
}

func fingerprintOf(objects []store.Object) fingerprint {
	sum := sha256.New()
	for _, o := range objects {
		fmt.Fprintln(sum, path.Base(o.Key), o.Size, o.Modified.UnixNano())
	}
	return fingerprint{len(objects), hex.EncodeToString(sum.Sum(nil)[:12])}
}

// storedLog is what an overview knows of one archived file.
type storedLog struct {
	name     string
	listing  fingerprint
	segments []Segment // with summaries
	damage   []error
	sound    bool // the file has manifests, all were read, and each has its data; only such a file enters the index
	indexed  bool // the index has exactly these segments
	compared bool // this reader has listed the objects
}

func (l *storedLog) sealed() bool { return l.sound && l.segments[0].Summary() }

// Reading says how much work an overview does. The zero value only reads.
type Reading struct {
	// Compare picks more files whose objects are compared with the index. It may be nil.
	Compare func(log string) bool
	// Sparse reads only a few manifests of a file that the index lacks: see Skim.
	Sparse bool
	// NoIndex takes nothing from the index.
	NoIndex bool
	// Indexed, unless nil, has the index brought up to date, and receives the outcome. A failure only slows later readers.
	Indexed func(error)
}

// Overview is Segments with summaries in the place of most segments, so its cost follows the number of files.
//
// The storage's directories say which files exist. The index spares the manifests of a file whose objects are unchanged. Only
// for an old and complete file does it also spare the listing: see Outdated.
func (a Archive) Overview(ctx context.Context, how Reading) ([]Segment, error) {
	var dirs []string
	x := index{a, map[string]*storedLog{}, map[string]int{}}
	if err := parallel.Each(ctx, 2, 2, func(ctx context.Context, i int) (err error) {
		if i == 0 {
			_, dirs, err = store.ListDir(ctx, a.Store, a.dir(""))
		} else if !how.NoIndex {
			err = x.read(ctx)
		}
		return err
	}); err != nil {
		return nil, err
	}
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return path.Base(dir)[0] == '.' }) // no key, such as a file server's .snapshot
	slices.SortFunc(dirs, func(a, b string) int { return cmp.Compare(a+"/", b+"/") })
	logs, newer := make([]*storedLog, len(dirs)), 0
	var doubted, unknown []*storedLog
	for i, dir := range slices.Backward(dirs) {
		l := cmp.Or(x.logs[path.Base(dir)], &storedLog{name: path.Base(dir)})
		if !l.indexed {
			unknown = append(unknown, l)
		} else if newer < recentObjects || !l.sealed() || how.Compare != nil && how.Compare(l.name) {
			doubted = append(doubted, l)
		}
		logs[i], newer = l, newer+l.listing.Objects
	}
	// The first batch also exists in an empty archive, whose index must go.
	batches := append([][]*storedLog{doubted}, slices.Collect(slices.Chunk(unknown, saveEvery))...)
	for i, batch := range batches {
		if err := a.listEach(ctx, batch, func(ctx context.Context, l *storedLog, objects []store.Object) error {
			return a.refresh(ctx, l, objects, how.Sparse)
		}); err != nil {
			return nil, err
		}
		seal(logs)
		if how.Indexed != nil && (i > 0 || len(unknown) == 0) {
			how.Indexed(x.update(ctx, logs))
		}
	}
	return flatten(logs)
}

// flatten moves the segments of all files into one list.
func flatten(logs []*storedLog) ([]Segment, error) {
	count := 0
	for _, l := range logs {
		count += len(l.segments)
	}
	segments := slices.Grow([]Segment(nil), count)
	var damage []error
	for _, l := range logs {
		for _, s := range l.segments {
			s.in = l
			segments = append(segments, s)
		}
		l.segments, damage = nil, append(damage, l.damage...)
	}
	return segments, errors.Join(damage...)
}

// listEach passes each file's objects to visit, concurrently. Indexed files of one hour share a listing, because one file
// fills only a small part of a page.
func (a Archive) listEach(ctx context.Context, logs []*storedLog, visit func(context.Context, *storedLog, []store.Object) error) error {
	var alone []*storedLog
	var hours []string
	var together [][]*storedLog
	for len(logs) > 0 {
		n, objects := 0, 0
		for ; n < len(logs) && logs[n].indexed && hourOf(logs[n].name) == hourOf(logs[0].name); n++ {
			objects += logs[n].listing.Objects
		}
		if n = max(n, 1); n == 1 || objects > sharedListing {
			alone = append(alone, logs[:n]...)
		} else {
			hours, together = append(hours, hourOf(logs[0].name)), append(together, logs[:n])
		}
		logs = logs[n:]
	}
	if err := store.ListPrefixes(ctx, a.Store, a.dir(""), hours, func(ctx context.Context, i int, objects []store.Object) error {
		for _, l := range together[i] {
			var err error
			own := below(objects, a.dir(l.name))
			if len(own) == 0 { // only its own listing proves that a whole file is gone
				if own, err = a.Store.List(ctx, a.dir(l.name)); err != nil {
					return err
				}
			}
			if err := visit(ctx, l, own); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return err
	}
	return parallel.Each(ctx, len(alone), logReaders, func(ctx context.Context, i int) error {
		objects, err := a.Store.List(ctx, a.dir(alone[i].name))
		if err != nil {
			return err
		}
		return visit(ctx, alone[i], objects)
	})
}

// below returns the part of a sorted listing that lies in dir.
func below(objects []store.Object, dir string) []store.Object {
	byKey := func(o store.Object, key string) int { return cmp.Compare(o.Key, key) }
	from, _ := slices.BinarySearchFunc(objects, dir+"/", byKey)
	to, _ := slices.BinarySearchFunc(objects, dir+string('/'+1), byKey)
	return objects[from:to]
}

// refresh reads a file's manifests, unless the index describes these very objects.
func (a Archive) refresh(ctx context.Context, l *storedLog, objects []store.Object, sparse bool) (err error) {
	l.compared = true
	if l.indexed && l.listing == fingerprintOf(objects) {
		return nil
	}
	if found := a.listingOf(objects); sparse && found.whole() {
		*l = storedLog{name: l.name, listing: fingerprintOf(objects), compared: true}
		l.segments, l.damage, err = a.explore(ctx, found.stretches(), 1)
		return err
	}
	if *l, err = a.readLog(ctx, l.name, objects, func(span) bool { return true }); err != nil {
		return err
	}
	l.segments = sumUp(l.segments, uneventful(l.segments))
	return nil
}

// readLog reads the wanted manifests of a file. A listing that meets a merge or an expiry can show a hole, or a manifest that
// has no data or is gone. So such a listing counts only if the next one is the same.
func (a Archive) readLog(ctx context.Context, name string, objects []store.Object, wanted func(span) bool) (storedLog, error) {
	known := map[span]Segment{}
	for attempt := 1; ; attempt++ {
		found, l := a.listingOf(objects), storedLog{name: name, listing: fingerprintOf(objects), compared: true}
		spans := slices.DeleteFunc(slices.Clone(found.manifests), func(s span) bool { return !wanted(s) })
		segments, errs, err := a.manifests(ctx, spans, known)
		if err != nil {
			return l, err
		}
		for i, s := range segments {
			if errs[i] == nil {
				s.bare = !s.Incident && found.bare(spans[i])
				known[spans[i]], l.segments = s, append(l.segments, s)
			} else if !errors.Is(errs[i], store.ErrNotFound) {
				l.damage = append(l.damage, errs[i])
			}
		}
		l.sound = len(spans) > 0 && len(l.segments) == len(spans) && !slices.ContainsFunc(l.segments, func(s Segment) bool { return s.bare })
		if found.whole() && len(l.segments)+len(l.damage) == len(spans) || attempt == listAttempts {
			return l, nil
		}
		if objects, err = a.Store.List(ctx, a.dir(name)); err != nil || fingerprintOf(objects) == l.listing {
			return l, err
		}
	}
}

// expand returns the segments that the storage now has in the place of a summary.
func (a Archive) expand(ctx context.Context, s Segment) ([]Segment, error) {
	objects, err := a.Store.List(ctx, a.dir(s.Log))
	if err != nil {
		return nil, err
	}
	l, err := a.readLog(ctx, s.Log, objects, func(o span) bool { return o.from < s.To && s.From < o.to })
	if err != nil {
		return nil, err
	}
	return flatten([]*storedLog{&l})
}

// Outdated lists the files of those segments that an overview has taken from the index alone. It reports whether one of them
// has changed since it was indexed.
func (a Archive) Outdated(ctx context.Context, segments []Segment) (bool, error) {
	var logs []*storedLog
	for _, s := range segments {
		if s.in != nil && !s.in.compared {
			logs = append(logs, s.in)
		}
	}
	var changed atomic.Bool
	err := a.listEach(ctx, slices.Compact(logs), func(_ context.Context, l *storedLog, objects []store.Object) error {
		if l.listing != fingerprintOf(objects) {
			changed.Store(true)
		}
		return nil
	})
	return changed.Load(), err
}
