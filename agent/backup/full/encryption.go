package full

import (
	"cmp"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
)

// Readable returns nil if the archive's keys read the backup. Otherwise the error wraps crypt.ErrNoKey. Readable does no I/O.
func (m Manifest) Readable(a backup.Archive) error {
	if err := cmp.Or(m.own, a.Keys).Reads(m.Recipients); err != nil {
		return fmt.Errorf("cannot read backup %s: %w", m.ID, err)
	}
	return nil
}

// encrypt returns the writer that leads to the parts, and records the recipients.
func (m *Manifest) encrypt(a backup.Archive, parts io.Writer) (w io.WriteCloser, err error) {
	if m.Recipients = a.Keys.Recipients(); m.Recipients != "" {
		m.Format = max(m.Format, encryptedFormat)
	}
	w, m.own, err = a.Keys.EncryptTo(parts)
	return w, err
}

// decrypt returns the compressed stream of a backup that is Readable.
func (m Manifest) decrypt(a backup.Archive, parts io.Reader) (io.Reader, error) {
	if m.Recipients == "" {
		return parts, nil
	}
	r, err := cmp.Or(m.own, a.Keys).Decrypt(parts)
	return r, crypt.Unexpected(err)
}
