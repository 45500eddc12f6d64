package core

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// Dialect is what the shared code asks of a flavor. It has no state, and c may be a session on another server.
type Dialect interface {
	// Connections reads all replication connections.
	Connections(ctx context.Context, c *Session) (Connections, error)
	// State reads the variables, the status and the replication. It refuses an unsupported server.
	State(ctx context.Context, c *Session) (State, error)
	// ClientView reads what clients depend on, with the filters of the binary log.
	ClientView(ctx context.Context, c *Session) (*api.ClientView, error)
	// Replicas lists the registered replicas, with the columns Server_id, Host and Port.
	Replicas(ctx context.Context, c *Session) ([]Record, error)
	// DumpThreads lists the dump threads whose replicas have given a server_uuid, the newest first.
	DumpThreads(ctx context.Context, c *Session) ([]DumpThread, error)
	// StuckDumps lists the threads that the server shows as told to end, and that a full socket keeps.
	StuckDumps(ctx context.Context, c *Session) ([]Killed, error)
	// Findings judges the settings that every member of a group needs.
	Findings(st State) []Finding
	// Hazards judges what State does not hold.
	Hazards(ctx context.Context, c *Session) ([]Finding, error)
	// GTIDFinding judges how a replica finds its position at its source.
	GTIDFinding(r *Replication) Finding
	// RequiredTLS returns RequireX509 or RequireSpecified if the user's account with that password needs a client certificate.
	RequiredTLS(ctx context.Context, c *Session, user, password string) (string, error)
	// Committed returns the end of the last committed transaction in the binary log. Path is only the name of the file.
	Committed(ctx context.Context, c *Session) (CommittedEnd, error)
}

// Dialects holds the dialect of each flavor.
type Dialects map[Flavor]Dialect
