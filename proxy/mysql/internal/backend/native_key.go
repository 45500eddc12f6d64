package backend

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"
)

// A key is the SHA-1 of a password, and is all that a login with mysql_native_password needs. A server stores the hash, which is the
// SHA-1 of the key. Who knows the hash learns the key from a client's correct response.

// RecoverKey returns the key in a response to the challenge salt, if that key fits hash. hash is written as a server
// shows it: "*" and 40 hexadecimal digits.
func RecoverKey(salt, response []byte, hash string) (key string, ok bool) {
	stored, err := hex.DecodeString(strings.TrimPrefix(hash, "*"))
	if err != nil || len(stored) != sha1.Size || len(response) != sha1.Size {
		return "", false
	}
	found := masked(response, salt, stored)
	if again := sha1.Sum(found); subtle.ConstantTimeCompare(again[:], stored) != 1 {
		return "", false
	}
	return string(found), true
}

// KeyResponse answers a challenge with a key.
func KeyResponse(salt []byte, key string) []byte {
	stored := sha1.Sum([]byte(key))
	return masked([]byte(key), salt, stored[:])
}

func masked(b, salt, stored []byte) []byte {
	h := sha1.New()
	h.Write(salt)
	h.Write(stored)
	out := h.Sum(nil)
	subtle.XORBytes(out, out, b)
	return out
}

// KeyProof is packet.CertificateProof for a key.
func KeyProof(key string, salt, fingerprint []byte) string {
	stored := sha1.Sum([]byte(key))
	h := sha256.New()
	h.Write(stored[:])
	h.Write(salt)
	h.Write(fingerprint)
	return "\x01" + strings.ToUpper(hex.EncodeToString(h.Sum(nil)))
}
