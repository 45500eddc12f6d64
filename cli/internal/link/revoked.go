package link

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// revokedFile holds, in the trust directory, a keeper's word that the identity is revoked. A restart without keepers must not undo that.
const revokedFile = "revoked"

// setRevoked notes the keepers' refusal, or with nil their acceptance.
func (m *member) setRevoked(refusal *api.Error) {
	if was := m.revoked.Swap(refusal); (was == nil) == (refusal == nil) || m.dir == "" || m.succeeded.Load() {
		return
	}
	var err error
	if refusal != nil {
		err = m.store(revokedFile, refusal.Msg)
	} else {
		err = removeIfThere(filepath.Join(m.dir, revokedFile))
	}
	if err != nil {
		m.warn("cannot record whether this daemon is revoked", err)
	}
}

// readRevoked reads what setRevoked stored.
func (m *member) readRevoked() {
	if m.dir == "" {
		return
	}
	switch text, err := durable.Read(filepath.Join(m.dir, revokedFile)); {
	case err == nil:
		m.revoked.Store(&api.Error{Code: api.Revoked, Msg: string(text)})
	case !errors.Is(err, fs.ErrNotExist):
		m.warn("cannot read whether this daemon is revoked", err)
	}
}
