package core

import (
	"context"
	"errors"
	"net"
	"slices"
)

// ErrNotReceived is returned by AcknowledgeReceived if the replica cannot vouch for its position. Nothing was
// acknowledged.
var ErrNotReceived = errors.New("what is before this position was not received")

// Acknowledged is what AcknowledgeReceived found and did.
type Acknowledged struct {
	Waiting  uint64 // sessions of the source that wait for an acknowledgement
	File     string // the source's binary log file; empty: nothing was acknowledged
	Position uint64 // bytes
	GTID     string // the same position as GTIDs
}

// Turn takes the agent's role lock, which an acknowledgement needs, or fails without waiting. The returned context ends
// when another operation wants the role lock.
type Turn func(context.Context) (taken context.Context, release func(), err error)

// OwnDumpSeconds is the age up to which an unregistered dump of the replication account counts as AcknowledgeReceived's.
const OwnDumpSeconds = 3

// Reader is a session that reads the binary log.
type Reader struct {
	ServerID string // empty: the session did not register as a replica
	Host     string
}

// Readers are a source's replication sessions. MariaDB counts the acknowledging sessions, but does not say which they are.
type Readers struct {
	Sessions      []Reader // a stale session and its successor both appear
	Acknowledging int      // without the agents' repeated acknowledgements
	Position      string   // of the binary log, read after the sessions
}

// UnregisteredOf returns the dumps that no registered replica's host explains, or all dumps if the hosts explain each.
func UnregisteredOf(dumps, registered []Record) []Reader {
	var all, foreign []Reader
	for _, d := range dumps {
		reader := Reader{Host: d["USER"] + "@" + d["HOST"]}
		all = append(all, reader)
		host, _, err := net.SplitHostPort(d["HOST"])
		if err != nil || !slices.ContainsFunc(registered, func(r Record) bool { return r["Host"] == host }) {
			foreign = append(foreign, reader)
		}
	}
	if len(foreign) == 0 {
		return all
	}
	return foreign
}
