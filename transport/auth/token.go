package auth

import (
	"crypto/sha256"
	"crypto/subtle"

	"github.com/zerokeeper/zero/transport/conf"
)

// SameToken compares two tokens in constant time. A byte order mark on either side does not count, because
// only some senders drop the mark of their file. An empty token matches nothing.
func SameToken(want, got string) bool {
	want, got = conf.TrimBOM(want), conf.TrimBOM(got)
	a, b := sha256.Sum256([]byte(want)), sha256.Sum256([]byte(got)) // the comparison's time must not reveal the length
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1 && want != ""
}
