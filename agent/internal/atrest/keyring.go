package atrest

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/fileowner"
	"github.com/zerokeeper/zero/transport/durable"
)

const pluginMagic = "Keyring file version:2.0"

// Keyring holds keys of MySQL. The zero value is empty. It prints no secret.
type Keyring struct{ keys []key }

type key struct {
	User      string          `json:"user"`
	Name      string          `json:"data_id"`
	Type      string          `json:"data_type"`
	Hex       string          `json:"data"`
	Extension json.RawMessage `json:"extension"`
}

type componentFile struct {
	Version string `json:"version"`
	Keys    []key  `json:"elements"`
}

// Keyring reads the keys of a MySQL server. Errors wrap ErrKey.
func (s Source) Keyring() (Keyring, error) {
	if s.File == "" {
		return Keyring{}, errNoFile
	}
	text, err := readKeyFile(s.File)
	if err != nil {
		return Keyring{}, err
	}
	ring, err := ParseKeyring(text)
	if err != nil {
		return ring, fmt.Errorf("%w: %s: %v", ErrKey, s.File, err)
	}
	return ring, nil
}

// errNoKeyring replaces the parser's error, which could quote a key.
var errNoKeyring = errors.New("it is no file of component_keyring_file or keyring_file")

// ParseKeyring reads the file of the component or of the plugin.
func ParseKeyring(text []byte) (Keyring, error) {
	if keys, ok := bytes.CutPrefix(text, []byte(pluginMagic)); ok {
		return parsePluginKeys(keys)
	}
	var file componentFile
	if len(text) > 0 && (json.Unmarshal(text, &file) != nil || file.Version != "1.0") {
		return Keyring{}, errNoKeyring
	}
	return Keyring{file.Keys}, nil
}

func parsePluginKeys(rest []byte) (ring Keyring, _ error) {
	const lengths, mask = 5 * 8, "*305=Ljt0*!@$Hnm(*-9-w;:"
	for !bytes.HasPrefix(rest, []byte("EOF")) {
		if len(rest) < lengths || le.Uint64(rest) < lengths || le.Uint64(rest) > uint64(len(rest)) {
			return Keyring{}, errNoKeyring
		}
		var fields [4][]byte
		body := rest[lengths:le.Uint64(rest)]
		for i := range fields {
			n := le.Uint64(rest[8+8*i:])
			if n > uint64(len(body)) {
				return Keyring{}, errNoKeyring
			}
			fields[i], body = bytes.Clone(body[:n]), body[n:]
		}
		for i := range fields[3] {
			fields[3][i] ^= mask[i%len(mask)]
		}
		ring.keys = append(ring.keys, key{string(fields[2]), string(fields[0]), string(fields[1]), fmt.Sprintf("%X", fields[3]), []byte("[]")})
		rest = rest[le.Uint64(rest):]
	}
	return ring, nil
}

// Format prints only the number of keys, whatever the verb.
func (r Keyring) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "keyring(%d keys)", len(r.keys)) }

// Empty reports whether the keyring has no key.
func (r Keyring) Empty() bool { return len(r.keys) == 0 }

// InnoDB returns only the master keys of tablespaces and redo logs.
func (r Keyring) InnoDB() Keyring {
	return Keyring{slices.DeleteFunc(slices.Clone(r.keys), func(k key) bool { return k.User != "" || !strings.HasPrefix(k.Name, "INNODBKey-") })}
}

// Text returns a file for component_keyring_file. It is a secret.
func (r Keyring) Text() []byte {
	text, _ := json.Marshal(componentFile{"1.0", append([]key{}, r.keys...)}) // strings and parsed JSON always encode
	return text
}

// secret returns one of the server's own keys, or nil.
func (r Keyring) secret(name string) []byte {
	for _, k := range r.keys {
		if secret, err := hex.DecodeString(k.Hex); err == nil && k.User == "" && k.Name == name {
			return secret
		}
	}
	return nil
}

// AddTo adds the keys to a file of component_keyring_file, and never removes or replaces one. A new file belongs to uid and
// gid; -1 keeps the caller's. No server may run on the file, because it would write its own copy back.
func (r Keyring) AddTo(path string, uid, gid int) error {
	return r.merge(path, uid, gid, func(merged, path string) error {
		if err := os.Rename(merged, path); err != nil {
			return err
		}
		return durable.SyncDir(filepath.Dir(path))
	})
}

// Fits returns the error that AddTo would return, and changes nothing.
func (r Keyring) Fits(path string) error { return r.merge(path, -1, -1, nil) }

// merge writes both sets of keys to a file beside path, and calls install. Without install, that file stays empty.
func (r Keyring) merge(path string, uid, gid int, install func(merged, path string) error) error {
	var all Keyring
	mode := fs.FileMode(0o600)
	if info, err := os.Stat(path); err == nil {
		uid, gid = fileowner.Of(info)
		mode = info.Mode().Perm()
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
		if all, err = readComponentFile(path, info); err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, k := range r.keys {
		if has := all.secret(k.Name); has == nil {
			all.keys = append(all.keys, k)
		} else if !strings.EqualFold(hex.EncodeToString(has), k.Hex) {
			return fmt.Errorf("%s has another key named %s", path, k.Name)
		}
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if install != nil {
		_, err = f.Write(all.Text())
	}
	if err := errors.Join(err, f.Chown(uid, gid), f.Chmod(mode), f.Sync(), f.Close()); err != nil || install == nil {
		return err
	}
	return install(f.Name(), path)
}

func readComponentFile(path string, info fs.FileInfo) (Keyring, error) {
	if !info.Mode().IsRegular() {
		return Keyring{}, fmt.Errorf("%s is no regular file", path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return Keyring{}, err
	}
	ring, err := ParseKeyring(text)
	if err != nil || bytes.HasPrefix(text, []byte(pluginMagic)) {
		return ring, fmt.Errorf("%s is no file of component_keyring_file", path)
	}
	return ring, nil
}
