package dbclient

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/pem"
	"fmt"
)

const (
	pluginSHA2 = "caching_sha2_password"

	authSwitch = 0xfe
	authMore   = 0x01
	sha2Key    = 0x02 // asks for the server's RSA key
	sha2Cached = 0x03 // the answer was right, and the OK follows
	sha2Cold   = 0x04 // the server wants the password itself

	maxChallenges = 5
)

// authenticate answers the server's challenges until it accepts or refuses the login.
func (c *Conn) authenticate(password string, salt []byte) error {
	for range maxChallenges {
		p, seq, err := readPacket(c.r)
		if err != nil {
			return err
		}
		var answer []byte
		switch {
		case len(p) > 0 && p[0] == authSwitch:
			name, rest, _ := bytes.Cut(p[1:], []byte{0})
			salt = bytes.TrimSuffix(rest, []byte{0})
			switch string(name) {
			case plugin:
				answer = scramble(salt, password)
			case pluginSHA2:
				answer = scrambleSHA2(salt, password)
			default:
				return fmt.Errorf("the server wants a login by %q, this client knows %s and %s", name, plugin, pluginSHA2)
			}
		case bytes.Equal(p, []byte{authMore, sha2Cached}):
			continue
		case bytes.Equal(p, []byte{authMore, sha2Cold}):
			answer = []byte{sha2Key}
		case len(p) > 0 && p[0] == authMore:
			if answer, err = seal(p[1:], salt, password); err != nil {
				return err
			}
		default:
			_, err = parseAnswer(p)
			return err
		}
		if _, err := c.conn.Write(appendPacket(nil, seq+1, answer)); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: more than %d challenges", ErrMalformed, maxChallenges)
}

// scramble answers a challenge of mysql_native_password.
func scramble(salt []byte, password string) []byte {
	if password == "" {
		return nil
	}
	first := sha1.Sum([]byte(password))
	second := sha1.Sum(first[:])
	answer := sha1.Sum(append(bytes.Clone(salt), second[:]...))
	subtle.XORBytes(answer[:], answer[:], first[:])
	return answer[:]
}

// scrambleSHA2 answers a challenge of caching_sha2_password.
func scrambleSHA2(salt []byte, password string) []byte {
	if password == "" {
		return nil
	}
	first := sha256.Sum256([]byte(password))
	second := sha256.Sum256(first[:])
	answer := sha256.Sum256(append(second[:], salt...))
	subtle.XORBytes(answer[:], answer[:], first[:])
	return answer[:]
}

// seal encrypts the password with the server's public key.
func seal(keyPEM, salt []byte, password string) ([]byte, error) {
	block, _ := pem.Decode(keyPEM)
	if block == nil {
		return nil, fmt.Errorf("%w: the server's key is no PEM", ErrMalformed)
	}
	parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("the server's key: %w", err)
	}
	key, isRSA := parsed.(*rsa.PublicKey)
	if !isRSA || len(salt) == 0 {
		return nil, fmt.Errorf("%w: the server sent no RSA key, or no salt", ErrMalformed)
	}
	plain := append([]byte(password), 0)
	subtle.XORBytes(plain, plain, bytes.Repeat(salt, len(plain)/len(salt)+1))
	return rsa.EncryptOAEP(sha1.New(), rand.Reader, key, plain, nil)
}
