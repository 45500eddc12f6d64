package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// Settings of a replica's connection to its source.
const (
	UsingSlavePos    = "Slave_Pos"
	ConnectRetry     = "1"   // seconds
	HeartbeatSeconds = "0.5" // NetTimeout and TendReceiver handle a longer silence
)

// Source is the server to follow.
type Source struct {
	Host string
	Port uint16
	// Async turns acknowledgements off despite Config.SemiSync, for a replica that is not recorded (R20).
	Async bool
	// GTIDState is the source's gtid_binlog_state merged with its gtid_slave_pos.
	// If it is given, a server with errant transactions is refused untouched.
	GTIDState string
	// Known means that the server already replicates from this source under another name. Follow applies the relay log
	// before changing the name.
	Known bool
	// Unrecorded means that no failover needs the relay log. Follow then keeps a MASTER_DELAY (see keepUnserved).
	Unrecorded bool
	// Stopped makes a MySQL server without a source store this one, and start no thread. It needs no comparison.
	Stopped bool
	// Ready, if set, is called before Follow does more than stop replication. Its error fails Follow.
	Ready func(context.Context) error
	// Admitted, if set, reports whether the source's process with that State.Started may send a backlog again (R29, R53).
	Admitted func(started int64) bool
}

// Address is the source's host:port.
func (src Source) Address() string {
	return net.JoinHostPort(src.Host, strconv.Itoa(int(src.Port)))
}

// Ready calls src.Ready, if that is set.
func Ready(ctx context.Context, src Source) error {
	if src.Ready == nil {
		return nil
	}
	return src.Ready(ctx)
}

// Following is the result of Follow.
type Following struct {
	Already     bool         `json:"already"` // replication from that source was already running
	Demoted     bool         `json:"demoted"` // its own transactions became part of gtid_slave_pos
	Killed      []Killed     `json:"killed,omitempty"`
	Replication *Replication `json:"replication,omitempty"`
	TotalMS     float64      `json:"totalMs"`
}

// LeastWait is the shortest wait that can tell a working applier from a stuck one.
const LeastWait = 2 * WaitSlice

// CatchUpRequest names what CatchUp fetches, and from where.
type CatchUpRequest struct {
	Host     string
	Port     uint16
	ServerID string // the source must have it (R24); empty: any
	GTID     string // a position that the source has applied
	Timeout  time.Duration
}

// Received holds a replica's received and applied positions.
type Received struct {
	GTID    string `json:"gtid"`    // received, applied or not
	Applied string `json:"applied"` // gtid_slave_pos
	// FromRelayLog means that GTID was read from the relay log's files, as after a server restart.
	FromRelayLog bool `json:"fromRelayLog,omitempty"`
}

// Drained reports whether all that was received is applied.
func (r Received) Drained() (bool, error) {
	got, err1 := gtid.Parse(r.GTID)
	applied, err2 := gtid.Parse(r.Applied)
	if err := cmp.Or(err1, err2, got.Minus(applied).Err()); err != nil {
		return false, badGTID(err)
	}
	return applied.Covers(got), nil
}

// AwaitConnected waits until the IO thread receives or fails permanently.
func (c *Session) AwaitConnected(ctx context.Context, timeout time.Duration) (*Replication, error) {
	start := time.Now()
	pauses := wait.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	for {
		r, err := c.Replica(ctx)
		if err != nil {
			return r, err
		}
		// The thread shows Yes before the source accepts the position. The source's first event, the file name, proves the
		// connection.
		if r.Receiving() && r.IOErrno == 0 && r.SourceFile != "" {
			return r, nil
		}
		late := time.Since(start) >= timeout
		if r.IOErrno != 0 && (late || !r.ReceiverRuns() || !Retried(r.IOErrno)) {
			return r, &ReplicationError{Thread: "io", Errno: r.IOErrno, Text: r.IOError}
		}
		if late && r.Receiving() {
			return r, fmt.Errorf("%w: it has sent nothing within %s, and may still be searching its binary logs; the receiver keeps waiting", ErrSourceUnreachable, timeout)
		}
		if late {
			return r, fmt.Errorf("%w: io thread is %q after %s", ErrSourceUnreachable, r.IORunning, timeout)
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			return r, ctx.Err()
		}
	}
}

// Retried reports whether an IO thread error may be transient.
func Retried(errno uint) bool {
	return errors.Is(&ReplicationError{Errno: errno}, ErrSourceUnreachable)
}

// WaitSlice bounds one wait inside the server, and so how long a wait outlives its caller. Slices add no latency: the
// server answers as soon as the position is reached.
const WaitSlice = 200 * time.Millisecond
