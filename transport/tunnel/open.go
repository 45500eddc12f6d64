package tunnel

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/zerokeeper/zero/transport/wire"
)

// ConnectionNode is the type of a stream connection from another node.
const ConnectionNode = "node"

// Hello introduces a stream connection.
type Hello struct {
	Type         string `json:"connectionType"`     // wire.ConnectionListen, wire.ConnectionTarget or ConnectionNode
	TerminalID   string `json:"terminalId"`         // of the listening client; without one, of the client, user or node that dials
	ClientID     string `json:"clientId,omitempty"` // of the target that dials, if TerminalID names its listener
	ConnectionID string `json:"connectionId,omitempty"`
}

// Encode returns the hello as JSON.
func (h Hello) Encode() []byte {
	data, _ := json.Marshal(h) // strings always encode
	return data
}

// Open is the header of a stream. A listener sets Transfer, Source and Local, and Address for socks5. The nodes set the rest.
type Open struct {
	Epoch    uint64 // of the target's login
	Created  uint64 // the transfer's log index, because a later transfer may reuse the id
	Hops     uint8  // how often a node has forwarded the stream to another node
	Transfer string
	Network  string // tcp or udp
	Address  string // host:port that the target dials
	Source   string // the visitor's address
	Local    string // the address that the visitor has dialled; an older listener sends none
}

// maxField limits each text of an Open, in bytes.
const maxField = 512

// Encode returns the header's bytes.
func (o Open) Encode() []byte {
	data := binary.LittleEndian.AppendUint64(make([]byte, 0, 128), o.Epoch)
	data = append(binary.LittleEndian.AppendUint64(data, o.Created), o.Hops)
	for _, field := range []string{o.Transfer, o.Network, o.Address, o.Source} {
		data = wire.AppendBinary(data, field)
	}
	if o.Local != "" {
		data = wire.AppendBinary(data, o.Local)
	}
	return data
}

// DecodeOpen reads what [Open.Encode] wrote.
func DecodeOpen(data []byte) (Open, error) {
	r := wire.NewReader(data)
	o := Open{Epoch: r.Uint64(), Created: r.Uint64(), Hops: r.Uint8()}
	for _, field := range []*string{&o.Transfer, &o.Network, &o.Address, &o.Source} {
		*field = string(r.BinaryMax(maxField))
	}
	if err := r.Err(); err != nil {
		return Open{}, fmt.Errorf("read the header of a stream: %w", err)
	}
	if local := r.BinaryMax(maxField); r.Err() == nil {
		o.Local = string(local)
	}
	return o, nil
}
