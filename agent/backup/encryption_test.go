package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// rekey restarts the writer with a new public key, and returns the archive as the private key's holder sees it.
func (r *rig) rekey() Archive {
	keyFile, recipient, err := crypt.Generate()
	r.is(err, nil)
	r.Keys, err = crypt.New([]string{recipient})
	r.is(err, nil)
	r.restart(r.data)
	reader := r.Archive
	reader.Keys, err = r.Keys.With(keyFile)
	r.is(err, nil)
	return reader
}

// merge merges the segments from first on, and returns the keys of all data objects.
func (r *rig) merge(first int) (keys []string) {
	r.Helper()
	r.is(r.mergeFrom(r.Context(), r.file, first), nil)
	r.restart(r.data)
	r.is(r.tidy(r.Context(), r.file, len(r.spare)), nil)
	objects, err := r.Store.List(r.Context(), r.dir(""))
	r.is(err, nil)
	for _, o := range objects {
		if !strings.HasSuffix(o.Key, manifestSuffix) {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

func (r *rig) reads(a Archive, s Segment) {
	r.Helper()
	body, err := a.Open(r.Context(), s)
	r.is(err, nil)
	defer body.Close()
	same, err := equal(body, r.file.content(s.From, s.To))
	r.is(errors.Join(err, a.Verify(r.Context(), s)), nil)
	if !same {
		r.Fatalf("%+v differs from the file", s)
	}
}

func (r *rig) flip(s Segment, offset int64) {
	path := filepath.Join(r.Store.String(), r.dataKey(s.object()))
	data, err := os.ReadFile(path)
	r.is(err, nil)
	data[offset] ^= 1
	r.is(os.WriteFile(path, data, 0o600), nil)
}

func TestEncryptionOverAnArchive(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	plain := r.segments[12]
	first := r.rekey()
	if keys := r.merge(10); len(keys) != 11 || !strings.HasSuffix(keys[10], ".zst.age") {
		t.Fatal(keys)
	}
	sealed := r.segments[10]
	if sealed.Format <= format {
		t.Error("an earlier release would replace the segment")
	}
	for _, s := range []Segment{r.segments[0], plain, sealed} {
		r.reads(first, s)
	}
	_, err := r.Open(t.Context(), plain)
	r.is(err, crypt.ErrNoKey)

	second := r.rekey()
	r.merge(5)
	r.reads(second, r.segments[5])
	second.Keys, err = second.Keys.With(first.Keys.Identities())
	r.is(err, nil)
	r.reads(second, sealed)
	r.is(first.Verify(t.Context(), sealed), crypt.ErrNoKey)

	r.Keys = nil
	r.is(r.mergeFrom(t.Context(), r.file, 5), crypt.ErrPlainText)
	r.Keys, err = crypt.New([]string{crypt.None})
	r.is(err, nil)
	if keys := r.merge(5); len(keys) != 6 || !strings.HasSuffix(keys[5], ".zst") { // the same span as before
		t.Fatal(keys)
	}
	r.reads(first, sealed)
}

func TestEncryptedDamage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reader := r.rekey()
	r.merge(0)
	for _, offset := range []int64{0, 50, r.segments[0].Stored - 1} { // the magic, the wrapped key, the content
		s := r.segments[0]
		r.flip(s, offset)
		for _, a := range []Archive{r.Archive, reader} {
			if err := a.Verify(t.Context(), s); !errors.Is(err, store.ErrCorrupt) || errors.Is(err, crypt.ErrNoKey) {
				t.Errorf("offset %d: %v", offset, err)
			}
		}
		r.is(r.verifyAll(t.Context(), r.file, 1), nil)
		r.reads(reader, r.segments[0])
		r.restart(r.data)
	}
	changed := bytes.Clone(r.data)
	changed[len(changed)/2] ^= 1
	r.restart(changed)
	if err := r.verifyAll(t.Context(), r.file, 1); err == nil || !strings.Contains(err.Error(), "differs") {
		t.Errorf("a writer without the key accepts a damaged file: %v", err)
	}
	r.restart(r.data)
	r.reads(reader, r.segments[0])
}

func TestOutline(t *testing.T) {
	var o outline
	var all []binlog.Transaction
	for i, id := range strings.Fields("0-1-1 0-1-2 7-3-1 0-1-3 0-2-4 0-1-5 0-1-6") {
		if i == 4 && o.String() != "" {
			t.Errorf("no writer has changed: %s", &o)
		}
		g, _ := mysql.ParseGTID(id)
		all = append(all, binlog.Transaction{GTID: g, Time: time.Unix(int64(i), 0).UTC()})
		o.add(all[i])
	}
	got, err := Segment{Outline: o.String()}.Landmarks()
	if !slices.Equal(got, []binlog.Transaction{all[0], all[3], all[2], all[4], all[5], all[6]}) || err != nil {
		t.Errorf("%s: %v", &o, err)
	}
}

func FuzzLandmarks(f *testing.F) {
	f.Add("0-1-1@5 0-2-2@6")
	f.Add("0-1@ @")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := (Segment{Outline: text}).Landmarks(); err != nil && !errors.Is(err, store.ErrCorrupt) {
			t.Error(err)
		}
	})
}

// alternating returns a binary log without checksums, in which two servers take turns.
func alternating(transactions int) []byte {
	le, data := binary.LittleEndian, []byte("\xfebin")
	event := func(server uint32, kind byte, body []byte) {
		data = le.AppendUint32(append(le.AppendUint32(data, 1e9), kind), server)
		data = slices.Concat(le.AppendUint32(data, uint32(19+len(body))), make([]byte, 6), body)
	}
	event(1, 15, make([]byte, 5))
	for seq := range uint64(transactions) {
		server := uint32(1 + seq%2)
		event(server, 162, append(le.AppendUint64(nil, seq+1), make([]byte, 5)...))
		event(server, 16, make([]byte, 8))
	}
	return data
}

func TestEveryChangeOfTheWriterHasALandmark(t *testing.T) {
	t.Parallel()
	const transactions = 2*maxRuns + 7
	for _, firstPlain := range []bool{false, true} {
		r := newRig(t)
		r.data = alternating(transactions)
		r.restart(r.data)
		if firstPlain { // the repair encrypts the segment, and cannot cut it
			r.is(r.extend(t.Context(), r.file, 1), nil)
			r.spoil(r.segments[0], dataSuffix)
		}
		segments := r.segments
		r.rekey()
		if firstPlain {
			r.segments = segments
		}
		r.is(r.extend(t.Context(), r.file, 1), nil)
		r.is(r.verifyAll(t.Context(), r.file, 1), nil)
		count := 0
		for _, s := range r.segments {
			marks, err := s.Landmarks()
			r.is(err, nil)
			count += len(marks)
		}
		if count != transactions || !firstPlain && len(r.segments) != 3 {
			t.Errorf("%d landmarks in %d segments", count, len(r.segments))
		}
	}
}

func TestMergesResumeAfterAnOutline(t *testing.T) {
	c := chain{segments: []Segment{{To: 1, Outline: "0-1-1@5 0-2-2@6"}}, unmerged: mergeCount}
	for i := range int64(mergeCount) {
		c.segments = append(c.segments, Segment{From: 1 + i, To: 2 + i})
	}
	if first, due := c.mergeDue(); first != 1 || !due {
		t.Errorf("the merge begins at segment %d: %v", first, due)
	}
}
