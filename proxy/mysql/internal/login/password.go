package login

import (
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Passwords are those that a user may log in with.
type Passwords struct {
	First, Second string // Second counts only if it is not empty
	Hashed        bool   // both are hashes of mysql_native_password
}

// Attempt is the result of checking a client's password.
type Attempt struct {
	Right    bool
	Password string // which of the Passwords the client knows
	Key      string // for a hashed password: what logs in to a server in its place

	hashed   bool
	full     bool // the client has sent the password itself
	plugin   string
	response []byte
}

// UsedPassword reports whether the client gave any password, as in "(using password: YES)".
func (a Attempt) UsedPassword() bool { return len(a.response) > 0 }

// Verify checks the client's password, and returns the sequence id of the client's last packet. A wrong password is no error.
func (h *Handshake) Verify(r packet.HandshakeResponse, seq byte, want Passwords) (_ Attempt, _ byte, err error) {
	a := Attempt{hashed: want.Hashed, plugin: packet.PluginNative, response: r.Auth}
	if r.Caps&packet.CapPluginAuth != 0 && r.Plugin != packet.PluginNative {
		// The client began with another plugin, or with none. MySQL 9's clients need caching_sha2_password.
		if r.Plugin == packet.PluginCachingSHA2 && !want.Hashed {
			a.plugin = r.Plugin
		}
		if a.response, seq, err = h.challenge(a.plugin, seq); err != nil {
			return a, seq, err
		}
	}
	for i, password := range []string{want.First, want.Second} { // always both, so that the time does not tell which one fits
		key, fits := "", false
		switch {
		case want.Hashed:
			key, fits = backend.RecoverKey(h.Salt, a.response, password)
		case a.plugin == packet.PluginCachingSHA2:
			fits = packet.VerifyCachingSHA2(h.Salt, a.response, password)
		default:
			fits = packet.VerifyNative(h.Salt, a.response, password)
		}
		if fits && !a.Right && (i == 0 || password != "") {
			a.Password, a.Key, a.Right = password, key, true
		}
	}
	return a, seq, nil
}

// challenge makes the client log in with a plugin, and with a new salt.
func (h *Handshake) challenge(plugin string, seq byte) (response []byte, _ byte, err error) {
	h.Salt = packet.NewSalt()
	request := packet.AppendAuthSwitch(nil, packet.AuthSwitch{Plugin: plugin, Salt: h.Salt})
	if err := h.client.Write(packet.AppendPacket(nil, seq+1, request)); err != nil {
		return nil, seq, fmt.Errorf("send AuthSwitchRequest: %w", err)
	}
	response, seq, err = h.client.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return nil, seq, fmt.Errorf("read answer to AuthSwitchRequest: %w", err)
	}
	return response, seq, nil
}

// Accept ends the plugin's exchange after a right password, and returns the sequence id of the last packet. Over TLS it also
// computes the proof by which a client without a CA checks the proxy's certificate.
func (h *Handshake) Accept(a Attempt, seq byte) (byte, error) {
	switch {
	case !h.Encrypted() || a.plugin != packet.PluginNative || a.Password+a.Key == "":
		h.certificateProof = ""
	case a.hashed:
		h.certificateProof = backend.KeyProof(a.Key, h.Salt, h.fingerprint)
	default:
		h.certificateProof = packet.CertificateProof(a.Password, h.Salt, h.fingerprint)
	}
	if a.plugin == packet.PluginCachingSHA2 && len(a.response) > 1 && !a.full {
		seq++
		if err := h.client.Write(packet.AppendPacket(nil, seq, []byte{packet.HeadAuthMore, packet.SHA2FastDone})); err != nil {
			return seq, fmt.Errorf("send the end of %s: %w", a.plugin, err)
		}
	}
	return seq, nil
}
