package backend

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/subtle"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// ErrUntrusted: a server could not prove that its certificate is its own.
var ErrUntrusted = errors.New("the server's certificate is not trusted")

// ErrPlugin is the ErrUnsupported of a server that asks for a plugin which the proxy cannot answer.
var ErrPlugin = fmt.Errorf("%w: the account uses plugin", ErrUnsupported)

const pluginSHA256 = "sha256_password"

// Authentication is the proxy's side of a login to a server.
type Authentication struct {
	Password string
	key      string // replaces Password
	Plugin   string
	salt     []byte // of the latest challenge
	answers  int    // packets that the latest Run has sent

	certificate []byte // SHA-256 of the server's certificate; nil: no TLS
	trusted     bool   // a CA has verified the certificate

	welcome Welcome // of the OK that ended the login
}

// known reports whether the proxy speaks the plugin.
func (a *Authentication) known() bool {
	switch a.Plugin {
	case packet.PluginNative, packet.PluginCachingSHA2, packet.PluginEd25519:
		return true
	}
	return false
}

// response answers the latest challenge.
func (a *Authentication) response() ([]byte, error) {
	if a.key != "" {
		if a.Plugin != packet.PluginNative {
			return nil, fmt.Errorf("%w %s, and a user with password_hashed needs %s", ErrPlugin, a.Plugin, packet.PluginNative)
		}
		return KeyResponse(a.salt, a.key), nil
	}
	switch a.Plugin {
	case packet.PluginNative:
		return packet.NativeResponse(a.salt, a.Password), nil
	case packet.PluginCachingSHA2:
		return packet.CachingSHA2Response(a.salt, a.Password), nil
	case packet.PluginEd25519:
		return packet.Ed25519Response(a.salt, a.Password), nil
	}
	return nil, fmt.Errorf("%w %s; give it %s, ed25519 or %s", ErrPlugin, a.Plugin, packet.PluginNative, packet.PluginCachingSHA2)
}

// perhapsUnknown turns an ErrPlugin into error 1045 if the account may not exist. MySQL hides an unknown name by asking for one of
// its three plugins at random, and gives that error only after the answer.
func (a *Authentication) perhapsUnknown(unsupported error) error {
	if a.Plugin != pluginSHA256 && a.Plugin != packet.PluginCachingSHA2 {
		return unsupported
	}
	return packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied: the server may not have the account. If it does, the login is %v", unsupported)
}

// Run answers the server's challenges until the login succeeds or fails.
func (a *Authentication) Run(l *link.Link) (status uint16, err error) {
	a.answers = 0
	for range 5 { // plugin switch, request for the password, key, result, and one spare
		payload, seq, err := l.ReadPayload(packet.MaxLoginPacket)
		if err != nil {
			return 0, fmt.Errorf("read answer to login: %w", err)
		}
		if len(payload) == 0 {
			return 0, fmt.Errorf("%w: empty answer to login", packet.ErrMalformed)
		}
		var answer []byte
		switch payload[0] {
		case packet.HeadOK:
			ok, err := packet.ParseOK(payload)
			if err == nil {
				err = a.checkProof(payload)
			}
			if err == nil {
				a.welcome, err = WelcomeOf(payload)
			}
			return ok.Status, err
		case packet.HeadERR:
			e, err := packet.ParseERR(payload)
			if err != nil {
				return 0, err
			}
			return 0, e
		case packet.HeadEOF:
			s, err := packet.ParseAuthSwitch(payload)
			if err != nil {
				return 0, err
			}
			a.Plugin, a.salt = s.Plugin, s.Salt
			if answer, err = a.response(); err != nil {
				return 0, a.perhapsUnknown(err)
			}
		case packet.HeadAuthMore:
			if a.Plugin == packet.PluginCachingSHA2 && len(payload) == 2 && payload[1] == packet.SHA2FastDone {
				continue
			}
			if answer, err = a.full(payload[1:]); err != nil {
				return 0, err
			}
		default:
			return 0, fmt.Errorf("%w: answer to login starts with %#x", ErrUnsupported, payload[0])
		}
		a.answers++
		if err := l.Write(packet.AppendPacket(nil, seq+1, answer)); err != nil {
			return 0, fmt.Errorf("send password: %w", err)
		}
	}
	return 0, fmt.Errorf("%w: the server sent too many login challenges", packet.ErrMalformed)
}

// full answers a server that wants the password itself (caching_sha2_password, at an account's first login since the
// server's start). The password goes through TLS, or is encrypted with the server's RSA key.
func (a *Authentication) full(more []byte) ([]byte, error) {
	password := append([]byte(a.Password), 0)
	switch {
	case a.Plugin != packet.PluginCachingSHA2 || len(more) == 0:
		return nil, fmt.Errorf("%w: plugin %s asks for more", ErrUnsupported, a.Plugin)
	case len(more) == 1 && more[0] == packet.SHA2Full && a.certificate != nil:
		if !a.trusted {
			return nil, fmt.Errorf("%w: it asks for the password itself, which only a server of a known CA gets; set tls_ca", ErrUntrusted)
		}
		return password, nil
	case len(more) == 1 && more[0] == packet.SHA2Full:
		return []byte{packet.SHA2RequestKey}, nil
	}
	block, _ := pem.Decode(more)
	if block == nil {
		return nil, fmt.Errorf("%w: the server's RSA key", packet.ErrMalformed)
	}
	parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("the server's RSA key: %w", err)
	}
	key, ok := parsed.(*rsa.PublicKey)
	if !ok || len(a.salt) == 0 {
		return nil, fmt.Errorf("%w: the server's key is no RSA key", packet.ErrMalformed)
	}
	for i := range password {
		password[i] ^= a.salt[i%len(a.salt)]
	}
	sealed, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, key, password, nil)
	if err != nil {
		return nil, fmt.Errorf("encrypt the password with the server's key: %w", err)
	}
	return sealed, nil
}

// checkProof verifies a certificate without a CA: the server must know the account's password.
func (a *Authentication) checkProof(ok []byte) error {
	if a.certificate == nil || a.trusted {
		return nil
	}
	var want string
	switch {
	case a.key != "":
		want = KeyProof(a.key, a.salt, a.certificate)
	case a.Password == "":
		return fmt.Errorf("%w: an account without a password proves nothing; set tls_ca", ErrUntrusted)
	case a.Plugin == packet.PluginNative:
		want = packet.CertificateProof(a.Password, a.salt, a.certificate)
	case a.Plugin == packet.PluginEd25519:
		want = packet.Ed25519CertificateProof(a.Password, a.salt, a.certificate)
	}
	if said := packet.OKSays(ok); want == "" || subtle.ConstantTimeCompare([]byte(said), []byte(want)) != 1 {
		return fmt.Errorf("%w: it did not prove the certificate with the account's password, as MariaDB does from 11.4 on; set tls_ca", ErrUntrusted)
	}
	return nil
}
