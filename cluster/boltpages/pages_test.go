package boltpages

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// usedFile writes a file with a branch page and about that many free pages. It returns the branch page's id.
func usedFile(t *testing.T, free int) (path string, branch uint64) {
	path = filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: minBoltPage, NoSync: true, NoGrowSync: true})
	must(t, err)
	name := []byte("name")
	must(t, db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket(name)
		must(t, err)
		for i := range byte(20) {
			err = errors.Join(err, b.Put([]byte{i}, make([]byte, 100)))
		}
		return errors.Join(err, b.Put(name, make([]byte, free*minBoltPage)))
	}))
	must(t, db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(name).Delete(name) }))
	must(t, db.View(func(tx *bbolt.Tx) error { branch = uint64(tx.Bucket(name).Root()); return nil }))
	must(t, db.Close())
	return path, branch
}

func TestLongFreelistIsValid(t *testing.T) {
	path, _ := usedFile(t, longFreelist)
	must(t, Check(path))
}

func TestDamageIsFound(t *testing.T) {
	path, branch := usedFile(t, 10)
	must(t, Check(path))
	good, err := os.ReadFile(path)
	must(t, err)
	order := binary.NativeEndian
	list := order.Uint64(good[minBoltPage+pageHeader+32:]) * minBoltPage // the second root is the newer root
	for name, c := range map[string]struct {
		damage func([]byte)
		want   string
	}{
		"a cycle":             {func(b []byte) { order.PutUint64(b[branch*minBoltPage+pageHeader+8:], branch) }, "twice"},
		"a used page is free": {func(b []byte) { order.PutUint64(b[list+pageHeader:], branch) }, "twice"},
		"a root is free":      {func(b []byte) { order.PutUint64(b[list+pageHeader:], 1) }, "page 1 of"},
		"a huge count": {func(b []byte) {
			order.PutUint16(b[list+10:], longFreelist)
			order.PutUint64(b[list+pageHeader:], 1<<40)
		}, "no list"},
	} {
		bad := slices.Clone(good)
		c.damage(bad)
		must(t, os.WriteFile(path, bad, 0o600))
		if err := Check(path); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
