package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	// indexDir ends with the index's version. A new field of a manifest needs a new version, because older agents drop that field.
	indexDir     = "index/1"
	indexSuffix  = ".jsonl.gz"
	maxIndex     = 256 << 20 // bytes of one day, before compression
	indexReaders = 4
	// indexLeast is the number of segments from which an archive gets an index. Fewer manifests are read in one or two round trips.
	indexLeast = 100
)

// indexLine describes one file. It repeats only what the manifests and a listing show, so it needs no encryption.
type indexLine struct {
	Log      string       `json:"log"`
	Listing  fingerprint  `json:"listing"`
	Segments []indexEntry `json:"segments"`
}

type indexEntry struct {
	Segment
	Summed int `json:"summed,omitempty"` // the segments of a summary
}

// index is what the storage has below indexDir.
type index struct {
	Archive
	logs  map[string]*storedLog
	lines map[string]int // by day; -1 if that day's object is unreadable
}

// A file's identity begins with the time of its creation.
func dayOf(log string) string  { return log[:min(len(log), len("20060102"))] }
func hourOf(log string) string { return log[:min(len(log), len("20060102T15"))] }

func (x index) dayKey(day string) string {
	return path.Join(store.Name(x.Group), indexDir, day+indexSuffix)
}

// read leaves out the days that are damaged, denied or in cold storage. The manifests then describe their files.
func (x index) read(ctx context.Context) error {
	objects, err := x.Store.List(ctx, path.Join(store.Name(x.Group), indexDir))
	if err != nil && !errors.Is(err, store.ErrDenied) {
		return err
	}
	var days []string
	for _, o := range objects {
		if day := strings.TrimSuffix(path.Base(o.Key), indexSuffix); x.dayKey(day) == o.Key {
			days = append(days, day)
		}
	}
	read := make([][]*storedLog, len(days))
	err = parallel.Each(ctx, len(days), indexReaders, func(ctx context.Context, i int) (err error) {
		if read[i], err = x.readDay(ctx, days[i]); errors.Is(err, store.ErrUnavailable) {
			return err
		}
		return nil
	})
	for i, logs := range read {
		x.lines[days[i]] = len(logs)
		if logs == nil {
			x.lines[days[i]] = -1
		}
		for _, l := range logs {
			x.logs[l.name] = l
		}
	}
	return err
}

func (x index) readDay(ctx context.Context, day string) ([]*storedLog, error) {
	body, err := x.Store.Get(ctx, x.dayKey(day))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return decodeIndex(body, day)
}

// decodeIndex returns all lines or none. Only the end of the stream proves gzip's checksum.
func decodeIndex(packed io.Reader, day string) (logs []*storedLog, _ error) {
	plain, err := gzip.NewReader(packed)
	if err != nil {
		return nil, err
	}
	limited := &io.LimitedReader{R: plain, N: maxIndex}
	for lines := json.NewDecoder(limited); ; {
		var line indexLine
		if err := lines.Decode(&line); err == io.EOF && limited.N > 0 {
			return logs, nil
		} else if err != nil {
			return nil, err
		}
		invalid := func(e indexEntry) bool {
			return e.Log != line.Log || e.Format > MySQLFormat || e.From < 0 || e.From >= e.To || e.Summed < 0 || !e.valid()
		}
		if dayOf(line.Log) != day || len(line.Segments) == 0 || slices.ContainsFunc(line.Segments, invalid) {
			return nil, fmt.Errorf("%w: the index does not describe %.100q", store.ErrCorrupt, line.Log)
		}
		l := &storedLog{name: line.Log, listing: line.Listing, sound: true, indexed: true, segments: make([]Segment, len(line.Segments))}
		for i, e := range line.Segments {
			e.summed = e.Summed
			l.segments[i] = e.Segment
		}
		logs = append(logs, l)
	}
}

// update rewrites the days that differ from logs. Agents may do that at the same time, because no reader depends on a line
// being there.
func (x index) update(ctx context.Context, logs []*storedLog) error {
	days, segments := map[string][]*storedLog{}, 0
	for day := range x.lines {
		days[day] = nil
	}
	for _, l := range logs {
		if l.sound {
			days[dayOf(l.name)] = append(days[dayOf(l.name)], l)
			segments += l.listing.Objects / 2
		}
	}
	if len(x.lines) == 0 && segments < indexLeast {
		return nil
	}
	for day, logs := range days {
		if len(logs) == x.lines[day] && !slices.ContainsFunc(logs, func(l *storedLog) bool { return !l.indexed }) {
			continue
		}
		if err := x.writeDay(ctx, day, logs); err != nil {
			return err
		}
		x.lines[day] = len(logs)
		for _, l := range logs {
			l.indexed = true
		}
	}
	return nil
}

func (x index) writeDay(ctx context.Context, day string, logs []*storedLog) error {
	if len(logs) == 0 {
		return x.Store.Delete(ctx, x.dayKey(day))
	}
	var packed bytes.Buffer
	plain := gzip.NewWriter(&packed)
	for _, l := range logs {
		line := indexLine{Log: l.name, Listing: l.listing}
		for _, s := range l.segments {
			line.Segments = append(line.Segments, indexEntry{s, s.summed})
		}
		if err := json.NewEncoder(plain).Encode(line); err != nil {
			return fmt.Errorf("encode %s: %w", x.dayKey(day), err)
		}
	}
	if err := plain.Close(); err != nil {
		return err
	}
	return x.Store.Put(ctx, x.dayKey(day), bytes.NewReader(packed.Bytes()))
}
