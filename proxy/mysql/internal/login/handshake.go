package login

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// ErrBadHandshake is the answer to a login or a COM_CHANGE_USER that cannot be parsed.
var ErrBadHandshake = packet.Errorf(packet.CodeHandshake, packet.StateConnectionFailure, "Bad handshake")

// Handshake is the login of one client. It lasts as long as the connection, because COM_CHANGE_USER uses the latest salt.
type Handshake struct {
	Salt []byte // of the latest challenge

	client *frontend.Conn
	mu     sync.Locker // held to replace client.Net or client.Remote, which other goroutines read

	fingerprint      []byte // of the certificate that the client was shown; nil without TLS
	certificateProof string // the text in the OK of the login
	refusedChanges   int    // COM_CHANGE_USER commands that have failed

	greeted uint16      // the status flags in the greeting
	uses    greetingUse // which of them the client still acts on
}

// New returns the handshake of a client. mu is the lock under which other goroutines use that connection.
func New(client *frontend.Conn, mu sync.Locker) Handshake {
	return Handshake{client: client, mu: mu, Salt: packet.NewSalt()}
}

// Offer is what the proxy tells and allows a new client.
type Offer struct {
	Version         string
	Collation       byte
	Status          uint16
	Extended        uint32 // MariaDB's capabilities, as the server has them
	QueryAttributes bool

	TLS       *tls.Config    // from TLSConfig; nil if TLS is not offered
	OnTLS     func()         // called when the client has started TLS
	Balancers []netip.Prefix // the networks whose peers may send a PROXY header
}

// Greet sends the greeting, and reads the client's response and its sequence id. A PROXY header and the start of TLS may
// come before the response. If the error is ErrBadHandshake, the caller sends it to the client.
func (h *Handshake) Greet(ctx context.Context, offer Offer) (r packet.HandshakeResponse, seq byte, _ error) {
	relayed := OfferedCaps
	if offer.QueryAttributes {
		relayed |= packet.CapQueryAttributes
	}
	offered := relayed | packet.CapCompress | packet.CapZstd
	if offer.TLS != nil {
		offered |= packet.CapSSL
	}
	extended := offer.Extended & ExtendedCaps
	if extended != 0 {
		offered &^= packet.CapLongPassword // announces the extended capabilities
	}
	g := packet.Greeting{Version: offer.Version, ConnectionID: h.client.ID, Salt: h.Salt, Caps: offered, Extended: extended,
		Collation: offer.Collation, Status: offer.Status, Plugin: packet.PluginNative}
	if err := h.client.Write(packet.AppendPacket(nil, 0, packet.AppendGreeting(nil, g))); err != nil {
		return r, seq, fmt.Errorf("send greeting: %w", err)
	}
	if isBalancer(offer.Balancers, h.client.Net.RemoteAddr()) {
		if err := h.readOrigin(); err != nil {
			return r, seq, err
		}
	}
	payload, seq, err := h.client.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return r, seq, fmt.Errorf("read handshake response: %w", err)
	}
	if offer.TLS != nil && packet.IsTLSRequest(payload) {
		if err := h.encrypt(ctx, offer); err != nil {
			return r, seq, err
		}
		if payload, seq, err = h.client.ReadPayload(packet.MaxLoginPacket); err != nil {
			return r, seq, fmt.Errorf("read encrypted handshake response: %w", err)
		}
	}
	if r, err = packet.ParseHandshakeResponse(payload); err != nil {
		return r, seq, errors.Join(err, ErrBadHandshake)
	}
	h.client.Caps, h.client.Extended = r.Caps&relayed, r.Extended&extended
	h.client.MaxPacket = r.MaxPacket
	h.client.Collation = byte(r.Collation)
	h.greeted = g.Status
	return r, seq, nil
}

// SendOK ends a login or a COM_CHANGE_USER. w holds the warnings and the tracker reports of the server's own OK.
func (h *Handshake) SendOK(seq byte, status uint16, w backend.Welcome) error {
	if h.client.Caps&packet.CapSessionTrack == 0 {
		w.Changes = nil
	}
	if h.uses.quoting { // repeat the greeting's flag, so that QuotedByGreeting stays right if a later version of the connector reads the OK
		status = status&^packet.StatusNoBackslashEscapes | h.greeted&packet.StatusNoBackslashEscapes
	}
	if err := h.client.Write(packet.AppendPacket(nil, seq+1, w.Payload(status, h.certificateProof))); err != nil {
		return fmt.Errorf("send OK: %w", err)
	}
	return nil
}

// Compress turns on the compression that caps ask for. The OK of the login is the last uncompressed packet.
func (h *Handshake) Compress(caps uint32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.client.Net = frontend.Compressed(h.client.Net, caps)
}

// MaxRefusedChanges is how often a client may fail to change its user, as on MariaDB.
const MaxRefusedChanges = 3

// RefuseChange counts a failed COM_CHANGE_USER, and reports whether the client may keep its connection.
func (h *Handshake) RefuseChange() (stays bool) {
	h.refusedChanges++
	return h.refusedChanges <= MaxRefusedChanges
}
