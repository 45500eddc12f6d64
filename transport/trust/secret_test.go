package trust

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/hex"
	"testing"
)

// Stored secrets open only while the key's derivation and the layout stay the same.
func TestTheKeyOfTheSecretsNeverChanges(t *testing.T) {
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), bytes.Repeat([]byte{1}, 32))
	ok(err)
	derived, err := (&Authority{key: private}).Cipher()
	ok(err)
	key, err := hex.DecodeString("9c2538b02343cb1124bad72f637fa5c8effe9b14eb292d63e8bdce4babaa7a8f")
	ok(err)
	block, err := aes.NewCipher(key)
	ok(err)
	known, err := cipher.NewGCM(block)
	ok(err)
	sealed := derived.Seal(nil, nil, []byte("value"), nil)
	_, err = known.Open(nil, sealed[:12], sealed[12:], nil)
	ok(err)
}
