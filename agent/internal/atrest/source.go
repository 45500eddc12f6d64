package atrest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
)

// ErrKey means that a server's key is missing, unreadable or wrong. It says nothing about the health of the encrypted file.
// It wraps no error of the key file, which a caller would take for an error of the log.
var ErrKey = errors.New("the server's encryption key is not available")

var errNoFile = fmt.Errorf("%w: zero reads only the key files of file_key_management, component_keyring_file and keyring_file", ErrKey)

// Source says where a server keeps its keys.
type Source struct {
	File     string // empty if the server has no keys, or keeps them in a service
	Password string // MariaDB's file_key_management_filekey: a secret, or FILE: and a path
	Plugin   bool   // File belongs to MySQL's plugin keyring_file, and not to the component

	// From MariaDB 12 on, these say how Password gives the key of File.
	Digest     string // file_key_management_digest; empty: sha1
	Iterations int    // file_key_management_use_pbkdf2; 0: no PBKDF2
}

// Finder is asked only for an encrypted file. The nil Finder knows no keys.
type Finder func() (Source, error)

// Find is a Finder.
func (s Source) Find() (Source, error) { return s, nil }

func (find Finder) source() (s Source, err error) {
	if find != nil {
		if s, err = find(); err != nil {
			return s, fmt.Errorf("%w: ask the server for its key file: %v", ErrKey, err)
		}
	}
	if s.File == "" {
		return s, errNoFile
	}
	return s, nil
}

func readKeyFile(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %v: let zero's user read that file", ErrKey, err)
	}
	return text, nil
}

var firstKey = regexp.MustCompile(`(?m)^\s*0*1;([[:xdigit:]]{32,64})`)

// systemKey returns MariaDB's key 1, which encrypts the logs.
func (s Source) systemKey() (cipher.Block, error) {
	text, err := readKeyFile(s.File)
	if err != nil {
		return nil, err
	}
	if salted, ok := bytes.CutPrefix(text, []byte("Salted__")); ok {
		password := []byte(s.Password)
		if path, ok := strings.CutPrefix(s.Password, "FILE:"); ok {
			if password, err = readKeyFile(path); err != nil {
				return nil, err
			}
			password = bytes.TrimRight(password, "\r\n")
		}
		text, err = s.unsalt(salted, password)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %v", ErrKey, s.File, err)
		}
	}
	if line := firstKey.FindSubmatch(text); line != nil {
		if key, err := hex.DecodeString(string(line[1])); err == nil && len(key)%8 == 0 {
			return aes.NewCipher(key)
		}
	}
	return nil, fmt.Errorf("%w: %s has no key 1, or file_key_management_filekey does not open it", ErrKey, s.File)
}

// unsalt reverses openssl enc -aes-256-cbc, and leaves the padding. A wrong password gives noise.
func (s Source) unsalt(salted, password []byte) ([]byte, error) {
	const saltSize, keySize = 8, 32
	if len(salted)%aes.BlockSize != saltSize {
		return nil, errors.New("the encrypted file is incomplete")
	}
	derived, err := s.derive(password, salted[:saltSize], keySize+aes.BlockSize)
	if err != nil {
		return nil, err
	}
	block, _ := aes.NewCipher(derived[:keySize]) // the size is valid
	text := salted[saltSize:]
	cipher.NewCBCDecrypter(block, derived[keySize:]).CryptBlocks(text, text)
	return text, nil
}

var digests = map[string]func() hash.Hash{
	"": sha1.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

// derivation is the result of PBKDF2 for an input.
type derivation struct {
	input [sha256.Size]byte
	key   []byte
}

// lastDerived spares PBKDF2, which is slow by design, because the archive opens the binary log every second.
var lastDerived atomic.Pointer[derivation]

// derive makes size bytes of a password, as openssl enc does with -md and -iter.
func (s Source) derive(password, salt []byte, size int) ([]byte, error) {
	digest, known := digests[strings.ToLower(s.Digest)]
	if !known {
		return nil, fmt.Errorf("zero does not know the file_key_management_digest %q", s.Digest)
	}
	if s.Iterations == 0 {
		var key, last []byte
		for len(key) < size {
			h := digest()
			h.Write(slices.Concat(last, password, salt))
			last = h.Sum(nil)
			key = append(key, last...)
		}
		return key[:size], nil
	}
	input := sha256.Sum256(fmt.Appendln(nil, s.Digest, s.Iterations, password, salt, size))
	if last := lastDerived.Load(); last != nil && last.input == input {
		return last.key, nil
	}
	key, err := pbkdf2.Key(digest, string(password), salt, s.Iterations, size)
	if err == nil {
		lastDerived.Store(&derivation{input, key})
	}
	return key, err
}
