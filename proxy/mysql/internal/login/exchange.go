package login

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"sync"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// maxPassword is the length in bytes above which caching_sha2_password refuses a password.
const maxPassword = 256

// ErrUnreadablePassword counts as a wrong password.
var ErrUnreadablePassword = errors.New("the client's password is malformed, or encrypted with another key")

// passwordKey encrypts the passwords of clients without TLS, unless their host group has a key. It lasts as long as the process.
var passwordKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// Exchange gets the proof of a password that the proxy does not know.
type Exchange struct {
	Seq byte // of the client's last packet

	h       *Handshake
	first   packet.HandshakeResponse
	attempt Attempt
}

// Exchange begins with the client's login or COM_CHANGE_USER.
func (h *Handshake) Exchange(r packet.HandshakeResponse, seq byte) *Exchange {
	return &Exchange{Seq: seq, h: h, first: r, attempt: Attempt{plugin: packet.PluginNative, response: r.Auth}}
}

// Challenge returns a challenge of the plugin, and the client's response, which is empty for an empty password. A client that
// cannot change its plugin gives a *packet.Error.
func (x *Exchange) Challenge(plugin string) (challenge, response []byte, err error) {
	const codeUnsupportedClient = 1251
	switches := x.first.Caps&packet.CapPluginAuth != 0
	switch {
	case plugin == packet.PluginNative && (!switches || x.first.Plugin == plugin):
		response = x.first.Auth
	case !switches:
		return nil, nil, packet.Errorf(codeUnsupportedClient, "08004", "The client lacks %s: upgrade it", plugin)
	default:
		response, x.Seq, err = x.h.challenge(plugin, x.Seq)
	}
	if bytes.Equal(response, []byte{0}) {
		response = nil
	}
	x.attempt.plugin, x.attempt.response = plugin, bytes.Clone(response)
	return x.h.Salt, x.attempt.response, err
}

// Password follows a Challenge of caching_sha2_password, and asks for the password itself. A client sends that over TLS or the
// Unix socket, and otherwise encrypts it: with one of the host groups' keys that it has in a file, or with a key that it asks for.
func (x *Exchange) Password(keys []*rsa.PrivateKey) (string, error) {
	x.attempt.full = true
	text, err := x.more([]byte{packet.SHA2Full})
	switch {
	case err != nil:
	case bytes.Equal(text, []byte{packet.SHA2RequestKey}):
		text, err = x.withRequestedKey(keys)
	case !x.h.Encrypted() && !x.h.client.Local:
		text, err = x.decrypt(text, keys...)
	}
	if err != nil {
		return "", err
	}
	text, ended := bytes.CutSuffix(text, []byte{0})
	if !ended || len(text) > maxPassword {
		return "", ErrUnreadablePassword
	}
	return string(text), nil
}

func (x *Exchange) withRequestedKey(keys []*rsa.PrivateKey) (_ []byte, err error) {
	key := cmp.Or(keys...)
	if key == nil {
		if key, err = passwordKey(); err != nil {
			return nil, fmt.Errorf("make an RSA key: %w", err)
		}
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return nil, fmt.Errorf("encode the RSA key: %w", err)
	}
	sealed, err := x.more(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	if err != nil {
		return nil, err
	}
	return x.decrypt(sealed, key)
}

func (x *Exchange) decrypt(sealed []byte, keys ...*rsa.PrivateKey) ([]byte, error) {
	for _, key := range keys {
		text, err := rsa.DecryptOAEP(sha1.New(), nil, key, sealed, nil)
		if err != nil {
			continue
		}
		for i := range text {
			text[i] ^= x.h.Salt[i%len(x.h.Salt)]
		}
		return text, nil
	}
	return nil, ErrUnreadablePassword
}

// more sends a plugin's data, and returns the client's answer.
func (x *Exchange) more(data []byte) (answer []byte, err error) {
	if err := x.h.client.Write(packet.AppendPacket(nil, x.Seq+1, append([]byte{packet.HeadAuthMore}, data...))); err != nil {
		return nil, fmt.Errorf("ask for the password: %w", err)
	}
	answer, x.Seq, err = x.h.client.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return nil, fmt.Errorf("read the password: %w", err)
	}
	return answer, nil
}

// Wrong returns the result for a client that is refused.
func (x *Exchange) Wrong() Attempt { return x.attempt }

// Right returns the result for a client that has proved a password, or the key of one.
func (x *Exchange) Right(password, key string) Attempt {
	a := x.attempt
	a.Right, a.Password, a.Key, a.hashed = true, password, key, key != ""
	return a
}
