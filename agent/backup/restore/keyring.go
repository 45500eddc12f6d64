package restore

import (
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/internal/atrest"
)

var errNoKeyring = fmt.Errorf("%w: the data is encrypted, and its server will need the master keys: "+
	"name the file of that server's component_keyring_file with --keyring; for an in-place PITR, load that component", ErrDirectory)

// unsealKeyring gives the private MySQL server the backup's master keys. It fails if the result's keys would have no place.
func (r *Request) unsealKeyring(base full.Manifest) error {
	f, ok := r.flavor.(mySQL)
	if !ok || base.Source == nil || !base.Source.HadKeyring && r.Keyring == "" {
		return nil
	}
	var keys atrest.Keyring
	text, err := r.Archive.Keys.Unseal(base.Source.MasterKeys)
	if err == nil {
		keys, err = atrest.ParseKeyring(text)
	}
	if err != nil {
		return fmt.Errorf("the master keys of backup %s: %w", base.ID, err)
	}
	if err := f.program.TakesKeys(r.Options); err != nil {
		if keys.Empty() { // only a logged statement could need a keyring, and the replay would report it
			return nil
		}
		return err
	}
	f.keys = &keys
	r.flavor = f
	if keys.Empty() || r.result == "" {
		return nil
	}
	return r.checkKeyring(keys)
}

// checkKeyring refuses a Keyring that cannot take the keys, or that would lie beside the data.
func (r *Request) checkKeyring(keys atrest.Keyring) error {
	if r.Keyring == "" {
		return errNoKeyring
	}
	if inside, err := filepath.Rel(resolved(r.result), resolved(filepath.Dir(r.Keyring))); err == nil && filepath.IsLocal(inside) {
		return fmt.Errorf("%w: the keyring %s would lie beside the data that it protects: name a file outside %s", ErrDirectory, r.Keyring, r.result)
	}
	if err := keys.Fits(r.Keyring); err != nil {
		return fmt.Errorf("%w: the keyring cannot take the data's master keys: %w", ErrDirectory, err)
	}
	return nil
}

// resolved follows a path's links as far as it can.
func resolved(path string) string {
	for _, resolve := range []func(string) (string, error){filepath.Abs, filepath.EvalSymlinks} {
		if next, err := resolve(path); err == nil {
			path = next
		}
	}
	return path
}

// saveKeyring adds the result's master keys to Keyring. A replayed rotation has made a key that exists nowhere else.
func (r *Request) saveKeyring(uid, gid int) error {
	f, _ := r.flavor.(mySQL)
	if f.keys == nil || f.keys.Empty() {
		return nil
	}
	if err := r.checkKeyring(*f.keys); err != nil {
		return err
	}
	r.Phase("adding the master keys to " + r.Keyring)
	return f.keys.AddTo(r.Keyring, uid, gid)
}
