package mysql

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// ServerGreeting is the part of a server's first packet that clients adapt to. Connectors choose by
// it which variables they read, and some choose their default character set.
type ServerGreeting struct {
	Version   string `json:"version"`            // byte for byte: MariaDB before 11 puts "5.5.5-" in front. Empty: unknown
	Collation byte   `json:"collation"`          // the server's default, by the low byte of its id
	Extended  uint32 `json:"extended,omitempty"` // MariaDB's capabilities

	QueryAttributes bool `json:"queryAttributes,omitempty"` // MySQL has them from 8.0.23 on

	// The status flags. Connectors decide by them whether to send SET autocommit, and how to quote.
	// False is a server's default.
	NoAutocommit       bool `json:"noAutocommit,omitempty"`
	NoBackslashEscapes bool `json:"noBackslashEscapes,omitempty"`
	ANSIQuotes         bool `json:"ansiQuotes,omitempty"` // only MariaDB reports it
}

func greetingOf(g packet.Greeting) ServerGreeting {
	return ServerGreeting{
		Version: g.Version, Collation: g.Collation, Extended: g.Extended, QueryAttributes: g.Caps&packet.CapQueryAttributes != 0,
		NoAutocommit:       g.Status&packet.StatusAutocommit == 0,
		NoBackslashEscapes: g.Status&packet.StatusNoBackslashEscapes != 0,
		ANSIQuotes:         g.Status&backend.StatusANSIQuotes != 0,
	}
}

// status returns the greeting's status flags.
func (g ServerGreeting) status() uint16 {
	var status uint16
	if !g.NoAutocommit {
		status |= packet.StatusAutocommit
	}
	if g.NoBackslashEscapes {
		status |= packet.StatusNoBackslashEscapes
	}
	if g.ANSIQuotes {
		status |= backend.StatusANSIQuotes
	}
	return status
}

// defaultGreeting applies while the server's greeting is unknown.
var defaultGreeting = ServerGreeting{Version: "5.5.5-10.11.0-MariaDB-zero", Collation: 45}

// greets returns the greeting for the next client.
func (c *Config) greets() ServerGreeting {
	g := ServerGreeting{}
	if c.Greeting != nil {
		g = c.Greeting()
	}
	if g.Version == "" {
		g = defaultGreeting
	}
	if c.ServerVersion != "" {
		g.Version = c.ServerVersion
	}
	if c.Collation != 0 {
		g.Collation = c.Collation
	}
	return g
}
