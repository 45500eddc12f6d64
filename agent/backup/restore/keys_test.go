package restore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
)

func (w *world) newKeys() *crypt.Keys {
	keyFile, recipient, err := crypt.Generate()
	w.must(err)
	keys, err := crypt.New([]string{recipient})
	w.must(err)
	keys, err = keys.With(keyFile)
	w.must(err)
	return keys
}

// encrypt replaces a segment with an encrypted one. marks are its landmarks.
func (w *world) encrypt(key string, keys *crypt.Keys, marks log) {
	var s backup.Segment
	w.must(store.GetJSON(w.Context(), w.archive.Store, "g/"+key+".json", &s))
	plain := filepath.Join(w.dir, "g", key+".zst")
	data, err := os.ReadFile(plain)
	w.must(errors.Join(err, os.Remove(plain)))
	data, err = keys.Seal(data)
	w.must(err)
	s.Recipients, s.Stored, s.SHA256 = keys.Recipients(), int64(len(data)), fmt.Sprintf("%x", sha256.Sum256(data))
	for _, tx := range marks {
		s.Outline += fmt.Sprintf("%s@%d ", tx.GTID, tx.Time.Unix())
	}
	w.put(key+".zst.age", data)
	w.put(key+".json", s)
}

// lacks checks that the plan alone names the missing key, and that the copy does so too.
func (w *world) lacks(target Target, key *crypt.Keys) {
	w.Helper()
	c, err := full.Load(w.Context(), w.archive, time.Time{})
	w.must(err)
	p, err := newPlan(c, target)
	w.must(err)
	if err := p.keys(); !errors.Is(err, crypt.ErrNoKey) || !strings.Contains(err.Error(), string(key.Recipients())) || len(c.Damage) > 0 {
		w.Fatalf("%+v: %v, %v", target, err, c.Damage)
	}
	w.refuses(target, crypt.ErrNoKey, string(key.Recipients()))
}

func TestRestoreNeedsOnlyTheKeysOnItsWay(t *testing.T) {
	w, l := begin(t)
	old, fresh := w.newKeys(), w.newKeys()
	w.segment(1, l[:4], 0)
	w.encrypt(w.segment(1, l[:7], 4), old, nil)
	w.encrypt(w.segment(1, l, 7), fresh, nil)
	w.replays(Target{GTID: l[:4].position()}, "a", l[2:4])
	w.lacks(Target{}, old)
	w.archive.Keys = old
	w.replays(Target{Time: l[6].Time}, "a", l[2:6])
	w.lacks(Target{Time: l[8].Time}, fresh)
	w.encrypt(w.segment(2, l, 6), old, nil) // a replica's agent has not been restarted yet
	w.replays(Target{}, "a", l[2:])
}

func TestFailoverIsListedWithoutTheKey(t *testing.T) {
	w, l := begin(t)
	keys, lost := w.newKeys(), w.write(l, 1, 2)
	l = w.write(l, 2, 3)
	w.segment(1, lost, 0)
	both := w.segment(2, l, 0)
	w.mark(2, l)
	want, err := List(t.Context(), w.archive)
	w.must(err)
	w.encrypt(both, keys, log{l[0], l[9], l[10], l[12]})
	got, err := List(t.Context(), w.archive)
	w.must(err)
	if e := got.Encryption; e == nil || e.Locked != (Objects{Segments: 1}) || e.Plain != (Objects{Backups: 1, Segments: 1}) {
		t.Errorf("%+v", e)
	}
	got.Encryption, got.Stored = nil, want.Stored
	if !reflect.DeepEqual(got, want) || got.Backups[0].ToGTID != "0-2-13" {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	w.archive.Keys = w.newKeys()
	if _, err := Verify(t.Context(), w.archive); !errors.Is(err, crypt.ErrNoKey) {
		t.Errorf("a wrong key: %v", err)
	}
}
