package accounts

import (
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// CheckKeyEdition is the first edition whose procedures ask for a CheckKey.
const CheckKeyEdition = 4

// CheckKey opens the procedures that confirm a password. They count no failure, so the probe's password, which applications'
// hosts have too, must not be enough. A whole key opens them for every user, and the result of For only for some.
type CheckKey string

// String keeps the key out of logs.
func (CheckKey) String() string { return "(hidden)" }

// For returns the part of a whole key for some users: each name and its ticket, in hexadecimal.
func (k CheckKey) For(users []string) CheckKey {
	var pairs []string
	for _, user := range users {
		pairs = append(pairs, fmt.Sprintf("%x=%x", user, k.ticket(user)))
	}
	return CheckKey(strings.Join(pairs, " "))
}

// ID tells keys apart, and reveals nothing of them. It is empty for no key.
func (k CheckKey) ID() string {
	if k == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte("id of "+string(k))))
}

func (k CheckKey) ticket(user string) []byte {
	if !strings.Contains(string(k), "=") {
		sum := sha256.Sum256([]byte(string(k) + user))
		return sum[:]
	}
	for pair := range strings.FieldsSeq(string(k)) {
		if text, found := strings.CutPrefix(pair, hex.EncodeToString([]byte(user))+"="); found {
			ticket, _ := hex.DecodeString(text) // a damaged one opens nothing
			return ticket
		}
	}
	return nil
}

// Call is CallNative or CallSHA2, by the account's plugin, for the procedures that ask for the key. The process list shows it to
// other proxies, so its proof holds for this one response.
func (k CheckKey) Call(a *Account, challenge, response []byte) string {
	name := keyedSHA2
	if a.Plugin == Native {
		name = keyedNative
	}
	proof := sha256.Sum256([]byte(string(k.ticket(a.User)) + string(challenge) + string(response)))
	return fmt.Sprintf("CALL %s(X'%x', X'%x', X'%x', X'%x', X'%x')", name, a.User, a.Host, challenge, response, proof)
}

// condition is the procedures' check of that proof.
func (k CheckKey) condition() string {
	return fmt.Sprintf("UNHEX(SHA2(CONCAT(UNHEX(SHA2(CONCAT(X'%x', of_user), 256)), challenge, response), 256)) = proof", string(k))
}

// ReadPasswordKey returns the file that a MySQL server has as caching_sha2_password_private_key_path, if that is an RSA key.
func ReadPasswordKey(dataDir, path string) (string, error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(dataDir, path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	key, err := ParsePasswordKey(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})), nil
}

// ParsePasswordKey reads the key with which clients of caching_sha2_password encrypt their passwords when they have no TLS.
func ParsePasswordKey(text string) (*rsa.PrivateKey, error) {
	if block, _ := pem.Decode([]byte(text)); block != nil {
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // nil after an error
		if key, ok := parsed.(*rsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, errors.New("it has no private RSA key in PEM")
}
