package clone

import (
	"context"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/transport/site"
)

// staging is a directory beside the running server that is to get a copy of a standby's source.
type staging struct {
	order    site.CopyOrder
	dir      string // exists, and is empty
	reserve  int64  // bytes to leave free on its volume
	keyring  string // file for the master keys of an encrypted MySQL copy; empty: the server has no key file
	progress func(restore.Progress)
}

// filled describes a complete copy.
type filled struct {
	position string // the source's GTID position, on MySQL its set, that the data has exactly
	state    string // MariaDB's gtid_binlog_state at that position, if it is known
	warnings []string
}

// filler leaves a whole data directory, on which no server runs and which needs no prepare. On MySQL, its gtid_executed is the
// position, and restore.OptionFile has the options that it needs to start. The Rewinder sees to zero's accounts, channels,
// events, identity and file owners, and deletes the directory after a failure.
type filler func(*Recipient, context.Context, staging) (filled, error)

// fillers has the ways of copying from a running source.
var fillers = map[string]filler{site.ByClone: (*Recipient).fillByClone, site.ByDump: (*Recipient).fillByDump}
