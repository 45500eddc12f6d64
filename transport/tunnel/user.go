package tunnel

// Connect admits a user who has a tunnel id and its auth code, in place of a [Login].
const Connect = "/user/connect"

// ConnectRequest names the client that a user wants to reach.
type ConnectRequest struct {
	TunnelID string `json:"tunnelId"`
	Proof    []byte `json:"proof"` // from api.MaskAuthCode, for the fingerprint that the node has shown
}

// ConnectAnswer lets a user make connections of the type listen, as long as the command tunnel lives.
type ConnectAnswer struct {
	TerminalID   string `json:"terminalId"`
	ConnectionID string `json:"connectionId"`
	Key          []byte `json:"key"`
	Voucher      []byte `json:"voucher"` // from api.NodeVoucher; the user must check it
	Nodes        []Node `json:"nodes"`
}
