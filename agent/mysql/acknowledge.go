package mysql

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"
)

// translateTimeout bounds the translation of a position into GTIDs, for which the source scans a binary log file.
const translateTimeout = 10 * time.Second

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

// Turn takes the right to change the server and to acknowledge, or fails without waiting. The returned context ends
// when another operation wants the turn.
type Turn func(context.Context) (taken context.Context, release func(), err error)

// AcknowledgeReceived repeats this replica's acknowledgement if commits wait at the source. An acknowledgement in
// flight is lost with its connection. With GTIDs the source neither resends the transaction nor counts the position of
// a reconnecting replica. A later commit cannot help under load: a second commit group holds the binary log while
// waiting for the first.
//
// A source does count the start of a dump by file and position as acknowledged. AcknowledgeReceived briefly opens such
// a dump at the IO thread's position, if the replica has received all GTIDs before that position. Nothing is written.
//
// The checks are repeated after may grants the turn (R19, R20). So no acknowledgement follows StopReceiving or
// SemiSyncReplica(false).
func (s *Server) AcknowledgeReceived(ctx context.Context, may Turn) (Acknowledged, error) {
	a, err := s.acknowledgeReceived(ctx, may)
	if err != nil {
		return a, fmt.Errorf("acknowledge what %s received: %w", s.cfg.Address, err)
	}
	return a, nil
}

func (s *Server) acknowledgeReceived(ctx context.Context, may Turn) (a Acknowledged, err error) {
	r, id, err := s.receiving(ctx)
	if err != nil {
		return a, err
	}
	source, conn, closeSource, err := s.askSource(ctx, r)
	if err != nil {
		return a, err
	}
	defer closeSource()
	st, err := source.settings(ctx, "read semi-sync status", "SHOW GLOBAL STATUS WHERE Variable_name='Rpl_semi_sync_master_wait_sessions'")
	if err != nil {
		return a, err
	}
	if a.Waiting = st.uint("Rpl_semi_sync_master_wait_sessions"); a.Waiting == 0 {
		return a, nil
	}
	if r.ReadSourcePos > math.MaxUint32 {
		return a, fmt.Errorf("%w: position %d of %s is too large to be named", ErrNotReceived, r.ReadSourcePos, r.SourceFile)
	}
	want, err := source.gtidAt(ctx, r)
	if err != nil {
		return a, err
	}
	if err := r.hasReceived(want); err != nil {
		return a, err
	}
	const prepare = "SET @master_binlog_checksum=@@global.binlog_checksum, @mariadb_slave_capability=4, @rpl_semi_sync_slave=1"
	if err := source.exec(ctx, "prepare the dump", prepare); err != nil {
		return a, err
	}
	taken, release, err := may(ctx)
	if err != nil {
		return a, err
	}
	defer release()
	taken, cancel := context.WithTimeout(taken, s.cfg.StatementTimeout) // the turn blocks other changes
	defer cancel()
	now, _, err := s.receiving(taken)
	if err != nil {
		return a, err
	}
	if now.Source() != r.Source() || now.SourceServerID != r.SourceServerID {
		return a, fmt.Errorf("%w: the source is %s by now", ErrNotReceived, now.Source())
	}
	if err := now.hasReceived(want); err != nil {
		return a, err
	}
	if err := conn.dump(taken, r.SourceFile, uint32(r.ReadSourcePos), id); err != nil {
		return a, err
	}
	a.File, a.Position, a.GTID = r.SourceFile, r.ReadSourcePos, want.String()
	return a, nil
}

// receiving returns the replication of a replica that receives and acknowledges. id is the server_id for the extra
// dump.
func (s *Server) receiving(ctx context.Context) (r *Replication, id uint32, err error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return nil, 0, err
	}
	defer c.close()
	// R20: read the semi-sync status first, so that the position belongs to a connection that may acknowledge.
	active, err := c.acknowledges(ctx)
	if err != nil {
		return nil, 0, err
	}
	if r, err = c.replica(ctx); err != nil {
		return nil, 0, err
	}
	if !active || r.IORunning != "Yes" || r.UsingGTID != usingSlavePos || r.SourceFile == "" {
		return nil, 0, fmt.Errorf("%w: io thread %q, acknowledging %s, gtid %s", ErrNotReceived, r.IORunning, onOff(active), r.UsingGTID)
	}
	own, err := c.value(ctx, "read server_id", "SELECT @@global.server_id")
	if err != nil {
		return nil, 0, err
	}
	n, err := strconv.ParseUint(own, 10, 32)
	return r, uint32(n) ^ ownDumpID, err
}

// hasReceived returns ErrNotReceived unless everything before a position was received.
func (r *Replication) hasReceived(want GTIDPos) error {
	have, err := ParseGTIDPos(r.GtidIOPos)
	if err != nil {
		return fmt.Errorf("gtid_io_pos: %w", err)
	}
	if !have.Covers(want) {
		return fmt.Errorf("%w: %s of %s is %s, received is %s", ErrNotReceived, strconv.FormatUint(r.ReadSourcePos, 10), r.SourceFile, want, orNone(r.GtidIOPos))
	}
	return nil
}

// gtidAt asks the source to translate a replica's position into GTIDs.
func (c *session) gtidAt(ctx context.Context, r *Replication) (GTIDPos, error) {
	c.timeout = translateTimeout
	answer, err := c.one(ctx, "gtid of a position", "SELECT BINLOG_GTID_POS(?, ?) AS pos, @@global.server_id AS id", r.SourceFile, r.ReadSourcePos)
	if err != nil {
		return nil, err
	}
	pos, known := answer["pos"]
	if !known { // NULL
		return nil, fmt.Errorf("%w: the source has no position %d in %s", ErrNotReceived, r.ReadSourcePos, r.SourceFile)
	}
	if answer.uint("id") != uint64(r.SourceServerID) { // R24
		return nil, fmt.Errorf("%w: at %s is server %s, not %d", ErrNotReceived, r.Source(), answer["id"], r.SourceServerID)
	}
	return ParseGTIDPos(pos)
}

// askSource logs in to the source with the replication account.
func (s *Server) askSource(ctx context.Context, r *Replication) (c *session, conn *dumpConn, end func(), err error) {
	source, err := s.dialSource(ctx, r.SourceHost, r.SourcePort)
	if err != nil {
		return nil, nil, nil, err
	}
	return source.session, source.wire, source.end, nil
}
