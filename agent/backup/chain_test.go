package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// rig has a binary log whose transactions are archived one to a segment.
type rig struct {
	*testing.T
	*chain
	file *logFile
	data []byte
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t}
	storage, err := store.Open(store.Config{Location: t.TempDir()})
	r.is(err, nil)
	r.data, err = os.ReadFile("binlog/testdata/kinds.bin")
	r.is(err, nil)
	r.chain = &chain{uploader: &uploader{Archive: Archive{Store: storage, Group: "a/b"}, stored: newMetrics(nil).stored, gap: func(string) {}}}
	r.restart(r.data)
	reader, err := binlog.NewReader(bytes.NewReader(r.data))
	r.is(err, nil)
	for x, err := reader.Next(); err == nil; x, err = reader.Next() {
		r.file.end = x.To
		r.is(r.extend(t.Context(), r.file, jobWidth), nil)
	}
	return r
}

func (r *rig) is(err, want error) {
	r.Helper()
	if !errors.Is(err, want) {
		r.Fatalf("got %v, want %v", err, want)
	}
}

// restart gives the file this content, and loads the chain.
func (r *rig) restart(data []byte) {
	path := filepath.Join(r.TempDir(), "binlog.000002")
	r.is(os.WriteFile(path, data, 0o600), nil)
	file, err := openLog(path, int64(len(data)))
	r.is(err, nil)
	r.Cleanup(func() { file.Close() })
	r.file = file
	r.chain, err = r.load(r.Context(), file)
	r.is(err, nil)
}

// stock tidies, and returns the verified segments.
func (r *rig) stock(want int) []Segment {
	r.Helper()
	r.is(r.tidy(r.Context(), r.file, len(r.spare)), nil)
	segments, err := r.Segments(r.Context())
	if err != nil || len(segments) != want {
		r.Fatalf("%d segments, want %d: %v", len(segments), want, err)
	}
	for _, s := range segments {
		r.is(r.Verify(r.Context(), s), nil)
	}
	return segments
}

func (r *rig) spoil(s Segment, suffix string) {
	r.is(os.Truncate(filepath.Join(r.Store.String(), r.key(s.span(), suffix)), 20), nil)
}

func TestMergedSegmentsStayReadable(t *testing.T) {
	r := newRig(t)
	small := r.stock(len(r.segments))
	for _, first := range []int{10, 0} {
		r.is(r.mergeFrom(t.Context(), r.file, first), nil)
		r.restart(r.data)
		r.spoil(r.segments[first], dataSuffix) // tidy must notice
		r.stock(first + 1)
		for _, s := range small {
			r.is(r.Verify(t.Context(), s), nil)
		}
	}
}

func TestMergesBoundObjectsAndUploads(t *testing.T) {
	const day = 86400
	for _, rate := range []int64{300, 30_000, 3_000_000} {
		var c chain
		var again int64
		for i := range int64(day) {
			c.segments = append(c.segments, Segment{From: i * rate, To: (i + 1) * rate})
			c.unmerged++
			if first, due := c.mergeDue(); due {
				c.segments = c.segments[:first+1]
				c.segments[first].To = (i + 1) * rate
				again += c.segments[first].To - c.segments[first].From
			}
		}
		if total := day * rate; int64(len(c.segments)) > 100+total>>20 || again > 7*total {
			t.Errorf("%d bytes: %d segments, %d bytes uploaded again", total, len(c.segments), again)
		}
	}
}

func TestDamagedSegmentIsReplaced(t *testing.T) {
	for _, suffix := range []string{dataSuffix, manifestSuffix} {
		r := newRig(t)
		r.spoil(r.segments[3], suffix)
		_, err := r.Segments(t.Context())
		r.is(errors.Join(err, r.Verify(t.Context(), r.segments[3])), store.ErrCorrupt)
		r.restart(r.data)
		r.is(r.extend(t.Context(), r.file, jobWidth), nil)
		r.stock(4)
	}
}

func TestShortenedFileRemovesNothing(t *testing.T) {
	r := newRig(t)
	cut := r.segments[5].To
	r.is(r.mergeFrom(t.Context(), r.file, 0), nil)
	r.stock(1)
	r.restart(r.data[:cut])
	r.is(r.extend(t.Context(), r.file, jobWidth), nil)
	r.stock(2)
}

func TestDamagedFile(t *testing.T) {
	r := newRig(t)
	s, count := r.segments[5], len(r.segments)
	r.data[s.From+11] = 0xff // the event now reaches beyond the file's end
	r.restart(r.data)
	if r.verify(t.Context(), r.file, &s) == nil {
		t.Error("the file equals its archive")
	}
	r.is(r.mergeFrom(t.Context(), r.file, 0), nil)
	r.stock(count)
	// Only the next file's initial state tells damage from a torn end.
	for next, want := range map[string]error{s.After: binlog.ErrTruncated, s.Before: io.EOF} {
		r.file.final = new(stateOf(next))
		_, err := r.file.scan(s.From, r.file.end, s.Before, nil)
		r.is(err, want)
	}
	r.file.final = new(stateOf(s.After))
	_, err := r.file.scan(s.From, s.From, s.Before, nil) // cut between two transactions
	r.is(err, binlog.ErrCorrupt)
}

func TestIncidentEndsFile(t *testing.T) {
	r := newRig(t)
	incident := []byte{0: 9, 4: 26, 9: 26, 19: 1, 21: 0} // time, type, size, LOST_EVENTS
	incident = binary.LittleEndian.AppendUint32(incident, crc32.ChecksumIEEE(incident))
	cut := r.segments[5].To
	archive := func(data []byte, want int) Segment {
		r.restart(data)
		r.is(r.extend(t.Context(), r.file, jobWidth), nil)
		return r.stock(want)[want-1]
	}
	r.Group = "alone"
	if s := archive(slices.Concat(r.data[:r.firstTransaction()], incident), 1); !s.Incident {
		t.Errorf("a file without transactions: %+v", s)
	}
	r.Group = "growing"
	if s := archive(slices.Concat(r.data[:cut], incident), 2); !s.Incident || s.FirstTime.Unix() != 9 || s.Before != s.After {
		t.Errorf("at the end: %+v", s)
	}
	if s := archive(slices.Concat(r.data[:cut], incident, r.data[cut:]), 2); s.Incident || !s.LostEvents || s.From != cut {
		t.Errorf("before a transaction: %+v", s)
	}
}

func (r *rig) firstTransaction() int64 {
	reader, err := binlog.NewReader(bytes.NewReader(r.data))
	r.is(err, nil)
	first, err := reader.Peek()
	r.is(err, nil)
	return first.From
}

func TestUnreadableSavedStateForbidsPurges(t *testing.T) {
	dir := t.TempDir()
	fresh := readSavedState(dir, hclog.NewNullLogger())
	if err := os.WriteFile(fresh.file.Path(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if damaged := readSavedState(dir, hclog.NewNullLogger()); fresh.HadStorage || !damaged.HadStorage {
		t.Fatalf("fresh %+v, damaged %+v", fresh, damaged)
	}
}
