package auth

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// Pinned returns the self-signed certificate in file, and creates the file if needed.
// Peers know the certificate by its [Fingerprint], so Pinned ignores the expiry and never replaces the key.
func Pinned(file string) (tls.Certificate, error) {
	cert, err := ReadKeyPair(file, file)
	if errors.Is(err, fs.ErrNotExist) {
		if err = makeOwn(file, "zero", newP256); err == nil {
			cert, err = ReadKeyPair(file, file)
		}
	}
	if err != nil {
		return cert, fmt.Errorf("certificate %s (restore the file, or set it aside with this program's reset command to get a new fingerprint): %w", file, err)
	}
	return cert, nil
}

// Fingerprint returns the SHA-256 digest of the certificate's public key, as 64 lower-case hex digits.
func Fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// PeerFingerprint returns the fingerprint of a connection's peer. It is empty if the peer showed no certificate.
func PeerFingerprint(state tls.ConnectionState) string {
	if len(state.PeerCertificates) == 0 {
		return ""
	}
	return Fingerprint(state.PeerCertificates[0])
}

// ParseFingerprint normalises a typed fingerprint. It accepts upper case, colons and the prefix "sha256:".
func ParseFingerprint(text string) (string, error) {
	digits := strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "sha256:"), ":", "")
	if sum, err := hex.DecodeString(digits); err != nil || len(sum) != sha256.Size {
		return "", fmt.Errorf("the fingerprint %q must have 64 hex digits: copy it from `zeroctl node list`", text)
	}
	return digits, nil
}
