package api

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
)

// TunnelConnect (TunnelConnectRequest, TunnelConnectAnswer) is a node's check of a user's AuthCode. Send it in a session.
// Unauthenticated means an unknown tunnel or a wrong AuthCode. RateLimited means that wrong AuthCodes have locked the tunnel.
const TunnelConnect = "TunnelConnect"

// TunnelConnectRequest carries what a user has shown to a node.
type TunnelConnectRequest struct {
	NodeID   string `json:"nodeId"`
	TunnelID string `json:"tunnelId"`
	Proof    []byte `json:"proof"` // from MaskAuthCode
}

// TunnelConnectAnswer admits the user.
type TunnelConnectAnswer struct {
	ClientID string `json:"clientId"`
	Voucher  []byte `json:"voucher"` // from NodeVoucher
}

// MaskAuthCode turns an AuthCode into a proof, and a proof back into the AuthCode. digest is the AuthCode's [Digest].
// The proof works only at the node with that fingerprint, and the digest alone cannot make one.
// Text of more than 32 bytes gives nil.
func MaskAuthCode(text, digest []byte, fingerprint string) []byte {
	if len(text) > sha256.Size {
		return nil
	}
	masked := make([]byte, len(text))
	subtle.XORBytes(masked, text, keyed(digest, "user "+fingerprint))
	return masked
}

// NodeVoucher shows a user that the keepers who hold the AuthCode's digest know the node with that fingerprint.
func NodeVoucher(digest []byte, fingerprint string) []byte { return keyed(digest, "node "+fingerprint) }

func keyed(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
