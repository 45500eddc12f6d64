package trust

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
)

// secretContext keeps the key of the secrets apart from every other use of the CA's key.
const secretContext = "zero secrets 1"

// Cipher returns AES-256-GCM under a key derived from the CA's private key. It makes its own nonces, so pass none.
func (a *Authority) Cipher() (cipher.AEAD, error) {
	private, ok := a.key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("a CA with a key of type %T cannot seal secrets: replace it with `zeroctl trust rotate-ca`", a.key)
	}
	scalar, err := private.Bytes()
	if err != nil {
		return nil, err
	}
	key, err := hkdf.Key(sha256.New, scalar, nil, secretContext, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
