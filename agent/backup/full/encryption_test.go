package full

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// encrypted returns one archive with only the public key, and with the private key too.
func encrypted(t *testing.T) (writer, reader backup.Archive) {
	writer = newArchive(t)
	keyFile, recipient, err := crypt.Generate()
	must(t, err)
	writer.Keys, err = crypt.New([]string{recipient})
	must(t, err)
	reader = writer
	reader.Keys, err = writer.Keys.With(keyFile)
	must(t, err)
	return writer, reader
}

func flip(t *testing.T, a backup.Archive, id string, part, offset int) {
	path := filepath.Join(a.Store.String(), partKey(a, id, part))
	data, err := os.ReadFile(path)
	must(t, err)
	data[offset] ^= 1
	must(t, os.WriteFile(path, data, 0o600))
}

func TestEncryptedParts(t *testing.T) {
	writer, reader := encrypted(t)
	data := testkit.RandomBytes(t.Name(), partSize)
	must(t, put(t, writer, Manifest{ID: "x"}, data).Verify(t.Context(), writer))
	m, err := readManifest(t.Context(), writer, manifestKey(writer, "x"))
	must(t, err)
	must(t, m.Read(t.Context(), reader, func(r io.Reader) error {
		got, err := io.ReadAll(r)
		if !bytes.Equal(got, data) || m.Parts != 2 || m.Format <= format {
			t.Errorf("read %d bytes from %+v", len(got), m)
		}
		return err
	}))
	for _, err := range []error{m.Verify(t.Context(), writer), m.Read(t.Context(), writer, nil)} {
		if !errors.Is(err, crypt.ErrNoKey) || history.Damaged(err) {
			t.Error(err)
		}
	}
	for part := range m.Parts { // the offset is in the first part's wrapped key
		flip(t, writer, m.ID, part, 50)
		for _, a := range []backup.Archive{writer, reader} {
			if err := m.Verify(t.Context(), a); !errors.Is(err, store.ErrCorrupt) || errors.Is(err, crypt.ErrNoKey) {
				t.Errorf("part %d: %v", part, err)
			}
		}
		flip(t, writer, m.ID, part, 50)
	}
}

func TestExpiryNeedsNoKey(t *testing.T) {
	a, _ := encrypted(t)
	for i, gtid := range []string{"0-1-1", "0-1-2"} {
		put(t, a, Manifest{ID: gtid, GTID: gtid, Provenance: mysql.Provenance{State: gtid}, Ended: day(1 + i)}, []byte("data"))
	}
	for _, want := range []int{2, 1} { // first the newer backup is damaged
		flip(t, a, "0-1-2", 0, 200)
		err := expire(t.Context(), a, day(9))
		if backups, _, _ := list(t.Context(), a); len(backups) != want || errors.Is(err, store.ErrCorrupt) != (want == 2) {
			t.Errorf("%d backups, %v", len(backups), err)
		}
	}
}
