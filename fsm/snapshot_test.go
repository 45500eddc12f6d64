package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the golden files anew")

// emptySnapshot is that of a machine which has applied nothing.
func emptySnapshot(t *testing.T) []byte {
	t.Helper()
	var buf bytes.Buffer
	if _, err := New().State().WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

func TestDamagedSnapshotIsRefused(t *testing.T) {
	r := story(t)
	var buf bytes.Buffer
	if n, err := r.m.State().WriteTo(&buf); err != nil || n != int64(buf.Len()) {
		t.Fatal(n, err)
	}
	good := buf.Bytes()
	m := New()
	before := m.State().Hash()
	step := 1
	if testing.Short() {
		step = 29 // make soak damages every byte
	}
	for i := 0; i < len(good); i += step {
		flipped := bytes.Clone(good)
		flipped[i] ^= 0x10
		for name, data := range map[string][]byte{"cut": good[:i], "flipped": flipped} {
			if err := m.Restore(bytes.NewReader(data)); !errors.Is(err, ErrSnapshot) {
				t.Fatalf("%s at %d: %v", name, i, err)
			}
			if _, err := CheckSnapshot(bytes.NewReader(data)); !errors.Is(err, ErrSnapshot) {
				t.Fatalf("%s at %d, checked only: %v", name, i, err)
			}
		}
	}
	if m.State().Hash() != before {
		t.Error("a damaged snapshot changed the state")
	}
	if err := m.Restore(bytes.NewReader(good)); err != nil || m.State().Hash() != r.m.State().Hash() {
		t.Errorf("the good one: %v", err)
	}
	if err := r.m.Restore(bytes.NewReader(emptySnapshot(t))); !errors.Is(err, ErrOlder) || r.m.State().Hash() != m.State().Hash() {
		t.Errorf("an older one: %v", err)
	}
	want := SnapshotInfo{Index: r.m.State().Index(), Term: r.m.State().Term(), ClusterID: r.m.State().ClusterID()}
	if info, err := CheckSnapshot(bytes.NewReader(good)); err != nil || info != want || want.ClusterID == "" {
		t.Errorf("the good one has %+v, %v; want %+v", info, err, want)
	}
}

// TestLargeSnapshot has rows on both sides of the buffers' sizes, and something
// behind the snapshot that must stay unread.
func TestLargeSnapshot(t *testing.T) {
	r := newRig(t)
	for i, size := range []int{0, 1, writeChunk - 100, writeChunk, readBuffer - 20, readBuffer, readBuffer + 1, MaxSection - 1, 5, 300} {
		r.do(0, &PutSection{ID: strings.Repeat("k", i), Data: bytes.Repeat([]byte{byte(i)}, min(size, MaxSection-i))})
	}
	var buf bytes.Buffer
	if _, err := r.m.State().WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	good := buf.Len()
	buf.WriteString("behind")
	state, err := ReadSnapshot(&buf)
	rests := 0
	if err != nil || state.Hash() != r.m.State().Resting(func() { rests++ }).Hash() {
		t.Errorf("another state came back: %v", err)
	}
	if want := good / (2 * writeChunk); rests < want {
		t.Errorf("%d rests within %d bytes, want %d", rests, good, want)
	}
	if buf.String() != "behind" {
		t.Errorf("%d bytes are left behind the snapshot", buf.Len())
	}
}

// TestGoldenLog holds the log and the snapshots to what was once written: a keeper must
// read what its older self wrote, and do the same by it.
func TestGoldenLog(t *testing.T) {
	r, m := newRig(t), New()
	for _, chapter := range chapters {
		before := len(r.log)
		chapter.tell(r)
		var snapshot bytes.Buffer
		if _, err := r.m.State().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		if *update {
			writeGolden(t, chapter.file, append(slices.Clone(r.log[before:]), snapshot.Bytes()))
		}
		lines := readGolden(t, chapter.file)
		for _, entry := range lines[:len(lines)-1] {
			if _, err := m.Apply(m.State().Index()+1, 3, entry); err != nil {
				t.Fatal(err)
			}
		}
		restored, err := ReadSnapshot(bytes.NewReader(lines[len(lines)-1]))
		if err != nil {
			t.Fatal(err)
		}
		if m.State().Hash() != restored.Hash() {
			t.Errorf("%s: the golden log and the golden snapshot are not the same state", chapter.file)
		}
		if !bytes.Equal(snapshot.Bytes(), lines[len(lines)-1]) {
			t.Errorf("%s: the story tells another state than when it was written down", chapter.file)
		}
	}
}

// writeGolden writes byte strings, a line of hex for each.
func writeGolden(t *testing.T, file string, lines [][]byte) {
	t.Helper()
	var out strings.Builder
	for _, line := range lines {
		out.WriteString(hex.EncodeToString(line) + "\n")
	}
	if err := os.WriteFile(file, []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func readGolden(t *testing.T, file string) (lines [][]byte) {
	t.Helper()
	golden, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Fields(string(golden)) {
		b, err := hex.DecodeString(line)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, b)
	}
	return lines
}

func FuzzReadSnapshot(f *testing.F) {
	var buf bytes.Buffer
	if _, err := story(f).m.State().WriteTo(&buf); err != nil {
		f.Fatal(err)
	}
	f.Add(buf.Bytes())
	f.Add([]byte(snapshotMagic))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := ReadSnapshot(bytes.NewReader(data))
		if _, checked := CheckSnapshot(bytes.NewReader(data)); (checked == nil) != (err == nil) {
			t.Errorf("read: %v, checked: %v", err, checked)
		}
		if err != nil {
			return
		}
		var out bytes.Buffer
		if _, err := s.WriteTo(&out); err != nil {
			t.Fatal(err)
		}
		again, err := ReadSnapshot(&out)
		if err != nil || again.Hash() != s.Hash() {
			t.Errorf("what was read cannot be written and read again: %v", err)
		}
	})
}

func TestKeysAreDistinctAndOrdered(t *testing.T) {
	parts := [][]string{{"", ""}, {"", "\x00"}, {"", "a"}, {"\x00", ""}, {"\x00", "b"}, {"\x00a", ""}, {"\x00\xff", ""}, {"a", ""}, {"a", "\x00"}, {"a", "b"}, {"ab", ""}, {"b", ""}}
	for i := range parts {
		for j := range i {
			if string(key(parts[j]...)) >= string(key(parts[i]...)) {
				t.Errorf("%q is not before %q", parts[j], parts[i])
			}
		}
	}
}
