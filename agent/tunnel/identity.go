package tunnel

import (
	"bytes"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

const fileName = "client.json"

// Identity is the content of client.json.
type Identity struct {
	protocol.Identity
	// PreviousToken stays until a login proves that the keepers know Token.
	PreviousToken string          `json:"previousToken,omitempty"`
	Addresses     []string        `json:"addresses,omitempty"` // the last Options.Nodes
	Nodes         []protocol.Node `json:"nodes"`
	// Authorities are the hashes of the fleet's CAs, if the client pins a CA. RetiredAuthorities are the user's pins that a rotation has ended.
	Authorities        []string `json:"authorities,omitempty"`
	RetiredAuthorities []string `json:"retiredAuthorities,omitempty"`
}

// ReadIdentity reads client.json in dir. It returns fs.ErrNotExist before the registration, and durable.ErrDamaged for a bad file.
func ReadIdentity(dir string) (id Identity, err error) {
	path := filepath.Join(dir, fileName)
	data, err := durable.Read(path)
	if err != nil {
		return id, err
	}
	const advice = "restore the file, or run `zeroctl tunnel reset` to register as a new client"
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\ufeff")), &id); err != nil {
		return id, fmt.Errorf("%s: %w: %w; %s", path, durable.ErrDamaged, err, advice)
	}
	if id.ClientID == "" || id.Token == "" {
		return id, fmt.Errorf("%s: %w: clientId or token is missing; %s", path, durable.ErrDamaged, advice)
	}
	return id, nil
}

// token alternates between the tokens of an unconfirmed rotation, starting with the newer.
func (id Identity) token(refusals int) string {
	if refusals%2 == 1 && id.PreviousToken != "" {
		return id.PreviousToken
	}
	return id.Token
}

// rotate adds a token, and keeps the token that is valid now.
func (id *Identity) rotate(next protocol.NewToken) {
	if subtle.ConstantTimeCompare(api.Digest(id.PreviousToken), next.Replaces) == 0 {
		id.PreviousToken = id.Token
	}
	id.Token = next.Token
}

// identityFile keeps an Identity equal to its file.
type identityFile struct {
	dir string
	mu  sync.Mutex
	id  Identity
}

// load reads the identity. It also makes the file private, because a copied file may be readable by others.
func (f *identityFile) load() (err error) {
	if f.id, err = ReadIdentity(f.dir); err != nil {
		return err
	}
	path := filepath.Join(f.dir, fileName)
	info, err := os.Stat(path)
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		err = os.Chmod(path, 0o600)
	}
	return err
}

func (f *identityFile) get() Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.id
}

// update returns once the change is on disk. The change must replace slices instead of writing to them.
func (f *identityFile) update(change func(*Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.id
	change(&next)
	if reflect.DeepEqual(next, f.id) {
		return nil
	}
	if err := durable.WriteJSON(filepath.Join(f.dir, fileName), next); err != nil {
		return err
	}
	f.id = next
	return nil
}
