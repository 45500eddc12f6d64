package api

import (
	"crypto/sha256"
	"crypto/subtle"
)

// Digest returns the SHA-256 of a token or an AuthCode. Keepers receive and store only digests.
func Digest(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// sameDigest compares in constant time.
func sameDigest(a, b []byte) bool { return subtle.ConstantTimeCompare(a, b) == 1 }
