package core

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/agent/internal/redact"
)

// Replication is a replica's status. Positions are byte offsets in files.
type Replication struct {
	SourceHost     string `json:"sourceHost"`
	SourcePort     uint16 `json:"sourcePort"`
	SourceUser     string `json:"sourceUser"`
	SourceServerID uint32 `json:"sourceServerId"`
	TLS            bool   `json:"tls"`
	// TLSSettings are zero without TLS.
	TLSSettings ReplicationTLS `json:"-"`
	// Readdress says that Follow would replace the source's name by its last good address, or that address by the name.
	Readdress bool `json:"-"`
	// StaleLogin says that Follow would replace the stored password.
	StaleLogin bool `json:"-"`

	IORunning  string `json:"ioRunning"`  // Yes, No, Connecting or Preparing
	SQLRunning string `json:"sqlRunning"` // Yes or No
	SQLState   string `json:"sqlState,omitempty"`
	IOErrno    uint   `json:"ioErrno,omitempty"`
	IOError    string `json:"ioError,omitempty"`
	SQLErrno   uint   `json:"sqlErrno,omitempty"`
	SQLError   string `json:"sqlError,omitempty"` // without the server's text

	// StoppedByHand says that a person has stopped the SQL thread. Follow and Resume then start only the IO thread.
	StoppedByHand bool `json:"-"`
	// WaitsForSpace says that the receiver waits for disk space, although it counts as running.
	WaitsForSpace bool `json:"-"`

	SecondsBehind int64 `json:"secondsBehind"` // -1 when the server does not know
	SQLDelay      int64 `json:"sqlDelay,omitempty"`
	ConnectRetry  int64 `json:"connectRetry,omitempty"` // seconds between two tries to connect to the source

	SourceFile      string `json:"sourceFile,omitempty"` // received up to here
	ReadSourcePos   uint64 `json:"readSourcePos,omitempty"`
	RelaySourceFile string `json:"relaySourceFile,omitempty"` // executed up to here
	ExecSourcePos   uint64 `json:"execSourcePos,omitempty"`
	RelayFile       string `json:"relayFile,omitempty"`
	RelayPos        uint64 `json:"relayPos,omitempty"`

	UsingGTID string `json:"usingGtid"` // No, Slave_Pos or Current_Pos
	GtidIOPos string `json:"gtidIoPos"` // received; empty after a start of the server
	// MySQL only. Retrieved came from this source, so it has no errant and no claimed GTID.
	Retrieved  string `json:"retrieved,omitempty"`
	SourceUUID string `json:"sourceUuid,omitempty"`
	// MySQL only: IGNORE_SERVER_IDS. The receiver acknowledges those servers' transactions, and no position counts them.
	IgnoredServers string `json:"ignoredServers,omitempty"`

	Heartbeats uint64 `json:"heartbeats,omitempty"` // number received from the source

	// OtherOptions names the options of the connection that differ from those which Follow sets, apart from TLS.
	// On MySQL only State includes the heartbeat period.
	OtherOptions string `json:"-"`
}

// SetApplierError takes the error of a status whose positions r has. The server's message can quote rows, so SQLError gets zero's
// own words.
func SetApplierError(r *Replication, errno uint, message string) {
	r.SQLErrno, r.SQLError = errno, redact.ApplierError(errno, message)
	if r.SQLError == "" {
		return
	}
	if r.RelaySourceFile != "" {
		r.SQLError += fmt.Sprintf(", after %s:%d of its source", r.RelaySourceFile, r.ExecSourcePos)
	}
	r.SQLError += " (`zeroctl agent log` shows the server's text, which can quote rows)"
}

// Source is the address that the server replicates from.
func (r *Replication) Source() string {
	return net.JoinHostPort(r.SourceHost, strconv.Itoa(int(r.SourcePort)))
}

// ReceiverRuns reports whether the IO thread is started. It may have no connection. Like the next four, it is false for nil.
func (r *Replication) ReceiverRuns() bool { return r != nil && r.IORunning != "No" }

// Connecting reports whether the IO thread tries to log in. Between that and Receiving, it prepares the dump.
func (r *Replication) Connecting() bool { return r != nil && r.IORunning == "Connecting" }

// Receiving reports whether the IO thread reads its source's binary log.
func (r *Replication) Receiving() bool { return r != nil && r.IORunning == "Yes" }

// Applying reports whether the SQL thread runs.
func (r *Replication) Applying() bool { return r != nil && r.SQLRunning == "Yes" }

// Running reports whether the replica is Receiving and Applying.
func (r *Replication) Running() bool { return r.Receiving() && r.Applying() }

// Err returns the SQL thread's error, otherwise the IO thread's, as a *ReplicationError.
func (r *Replication) Err() error {
	switch {
	case r.SQLErrno != 0:
		return &ReplicationError{Thread: "sql", Errno: r.SQLErrno, Text: r.SQLError}
	case r.IOErrno != 0:
		return &ReplicationError{Thread: "io", Errno: r.IOErrno, Text: r.IOError}
	}
	return nil
}

// Behind is SecondsBehind as a duration. It is negative if the lag is unknown, or r is nil.
func (r *Replication) Behind() time.Duration {
	if r == nil || r.SecondsBehind < 0 {
		return -1
	}
	return time.Duration(r.SecondsBehind) * time.Second
}

// Replication reads the default replication connection, nil if there is none,
// and counts the named ones.
func (c *Session) Replication(ctx context.Context) (*Replication, int, error) {
	all, err := c.Connections(ctx)
	return all.Default, all.Others, err
}

// Connections are a server's replication connections. An absent one is nil.
type Connections struct {
	Default *Replication
	Channel *Replication // to a standby's source
	Others  int          // named ones, which zero does not support
}

// ReadConnections fills in the connections of st.
func (c *Session) ReadConnections(ctx context.Context, st *State) error {
	all, err := c.Connections(ctx)
	st.Replication, st.Channel, st.NamedConnections = all.Default, all.Channel, all.Others
	return err
}

// Connections reads them all with one query.
func (c *Session) Connections(ctx context.Context) (Connections, error) {
	var at reading
	if c.local != nil {
		at = c.local.Stops.reading()
	}
	all, err := c.dialect.Connections(ctx, c)
	if err != nil {
		return Connections{}, err
	}
	r := all.Default
	if c.local != nil {
		c.local.channel.saw(all.Channel)
		c.local.Stops.sawApplier(at, cmp.Or(r, all.Channel))
		c.local.tls.saw(r)
		c.local.nameSource(r)
		if r != nil {
			r.StaleLogin = c.local.StaleLogin.Load()
		}
	}
	if c.local != nil && r != nil {
		NoteOption(r, "USER", r.SourceUser == c.local.Cfg.ReplicationUser)
		NoteOption(r, "CONNECT_RETRY", strconv.FormatInt(r.ConnectRetry, 10) == ConnectRetry)
	}
	return all, nil
}

// Replica reads the server's replication and refuses a server that has none, or
// more than one.
func (c *Session) Replica(ctx context.Context) (*Replication, error) {
	r, err := c.SingleSource(ctx)
	if err == nil && r == nil {
		err = ErrNotReplica
	}
	return r, err
}

// SingleSource reads the server's replication, nil if it has none.
func (c *Session) SingleSource(ctx context.Context) (*Replication, error) {
	r, named, err := c.Replication(ctx)
	if err == nil && named > 0 {
		err = fmt.Errorf("%w: %d of them: zero supports one source, unnamed", ErrMultiSource, named)
	}
	return r, err
}
