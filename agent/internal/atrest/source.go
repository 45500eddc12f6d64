package atrest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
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
		text = unsalt(salted, password)
	}
	if line := firstKey.FindSubmatch(text); line != nil {
		if key, err := hex.DecodeString(string(line[1])); err == nil && len(key)%8 == 0 {
			return aes.NewCipher(key)
		}
	}
	return nil, fmt.Errorf("%w: %s has no key 1, or file_key_management_filekey does not open it", ErrKey, s.File)
}

// unsalt reverses openssl enc -aes-256-cbc -md sha1, and leaves the padding. A wrong password gives noise.
func unsalt(salted, password []byte) []byte {
	const saltSize, keySize = 8, 32
	if len(salted)%aes.BlockSize != saltSize {
		return nil
	}
	var derived, last []byte
	for len(derived) < keySize+aes.BlockSize {
		sum := sha1.Sum(slices.Concat(last, password, salted[:saltSize]))
		last, derived = sum[:], append(derived, sum[:]...)
	}
	block, _ := aes.NewCipher(derived[:keySize]) // the size is valid
	text := salted[saltSize:]
	cipher.NewCBCDecrypter(block, derived[keySize:][:aes.BlockSize]).CryptBlocks(text, text)
	return text
}
