package mariadb

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// maxRelayFiles bounds the relay log files that are read for one answer.
const maxRelayFiles = 10_000

// readFileTimeout bounds a server's reading of one log file, which may have 1 GiB. The caller's context may end sooner.
const readFileTimeout = time.Minute

// Resume starts a replica's stopped threads after a restart or a rolled-back switch, without losing the relay log (see
// Drain). If applying outlasts the statement timeout, Resume returns a *PositionTimeoutError: call it again.
func (s *Server) Resume(ctx context.Context) error {
	return s.change(ctx, "resume replication", func(c *session) error {
		r, err := c.Replica(ctx)
		if err == nil {
			err = c.skipped(ctx, r)
		}
		if err != nil {
			return err
		}
		if r.UsingGTID != core.UsingSlavePos && r.ReceiverRuns() { // Drain turns GTIDs off too, but stops the IO thread
			return fmt.Errorf("%w: it uses %q: make it follow its source again", core.ErrNotGTID, r.UsingGTID)
		}
		if r.StoppedByHand && r.ReceiverRuns() {
			return nil
		}
		if r.StoppedByHand {
			return fmt.Errorf("%w: only Follow starts the receiver alone", core.ErrStoppedByHand)
		}
		return c.restart(ctx, r, s.Cfg.StatementTimeout)
	})
}

// restart starts the stopped threads. In GTID mode the first thread to start deletes the relay log, so restart drains
// the log if both are stopped.
func (c *session) restart(ctx context.Context, r *core.Replication, timeout time.Duration) error {
	if err := c.stopSource(ctx); err != nil {
		return err
	}
	if r.UsingGTID == core.UsingSlavePos && (r.ReceiverRuns() || r.Applying()) {
		return c.Exec(ctx, "start slave", "START SLAVE")
	}
	if _, err := c.drain(ctx, timeout); err != nil {
		return err
	}
	if _, err := c.stopApplying(ctx); err != nil {
		return err
	}
	delay, err := c.delayOption(ctx)
	if err != nil {
		return err
	}
	// A CHANGE MASTER that omits the heartbeat period resets it.
	if err := c.Exec(ctx, "use gtid", "CHANGE MASTER TO MASTER_USE_GTID=slave_pos, MASTER_HEARTBEAT_PERIOD="+core.HeartbeatSeconds+delay); err != nil {
		return err
	}
	c.local.Lifts.ForgetDelay()
	return c.Exec(ctx, "start slave", "START SLAVE")
}

// Drain stops receiving and applies the relay log. Call it before promoting a replica whose source is gone: after a
// restart, a plain START SLAVE would delete the relay log. Drain lifts MASTER_DELAY and kills sessions that block the
// applier, and takes back a local FLUSH that has stopped it. After timeout it returns a *PositionTimeoutError, and the
// server keeps applying.
func (s *Server) Drain(ctx context.Context, timeout time.Duration) (core.Received, error) {
	var rec core.Received
	err := s.change(ctx, "drain relay log", func(c *session) error {
		defer s.Unblock(ctx)()
		end := time.Now().Add(timeout)
		var err error
		rec, err = c.drain(ctx, timeout)
		if _, stopped := errors.AsType[*core.ReplicationError](err); stopped && s.takeBackAlone(ctx, c) {
			rec, err = c.drain(ctx, max(time.Until(end), core.LeastWait))
		}
		return err
	})
	return rec, err
}

func (c *session) drainRelayLog(ctx context.Context, timeout time.Duration) (core.Received, error) {
	if err := c.local.EndReceiving(ctx, c.Session); err != nil {
		return core.Received{}, err
	}
	r, err := c.Replica(ctx)
	if err == nil {
		err = c.skipped(ctx, r)
	}
	if err != nil {
		return core.Received{}, err
	}
	scan, err := c.inRelayLog(ctx)
	rec := scan.Received
	if err != nil {
		return rec, err
	}
	if scan.skips {
		c.local.Log.Warn("the relay log is not applied, because it begins after transactions that this server lacks", "applied", rec.Applied)
	}
	if done, err := rec.Drained(); done || err != nil {
		return rec, err
	}
	if err := c.stopSource(ctx); err != nil {
		return rec, err
	}
	if r, err = c.Replica(ctx); err != nil {
		return rec, err
	}
	if r.Applying() && r.SQLDelay > 0 { // the delay only guards against mistakes on a live primary
		if r, err = c.stopApplying(ctx); err != nil {
			return rec, err
		}
		if scan, err = c.inRelayLog(ctx); err != nil {
			return rec, err
		}
	}
	if !r.Applying() {
		if err := c.applyRelayLog(ctx, r, scan, 0); err != nil {
			return rec, err
		}
	}
	want, err := core.ParseGTIDPos(rec.GTID)
	if err != nil {
		return rec, err
	}
	if err := c.local.AwaitPosition(ctx, c.Session, want.Set(), timeout); err != nil && !c.stoppedAtTear(ctx, want) {
		return rec, err
	}
	if _, err := c.stopApplying(ctx); err != nil { // the thread may report a gap just after reaching the position
		return rec, err
	}
	rec.Applied, err = c.Value(ctx, "read position", "SELECT @@global.gtid_slave_pos")
	return rec, err
}

// noSourceFile keeps a replica without GTIDs from receiving. After a drain that failed, an operator's START SLAVE would
// otherwise fetch the relay log's transactions again, and set gtid_slave_pos back. Follow returns to GTIDs.
// The parallel applier (10.11.19) compares log names by number, and dies on SIGSEGV if they are empty.
const noSourceFile = "0-needs-master-use-gtid.000001"

// applyRelayLog starts the SQL thread at an explicit relay log file and position. A start in GTID mode would delete the
// relay log.
func (c *session) applyRelayLog(ctx context.Context, r *core.Replication, scan relayScan, delaySeconds int64) error {
	if scan.file == "" { // the relay log was not read yet
		var err error
		if scan, err = c.scanRelayLog(ctx, r, scan.Applied); err != nil {
			return err
		}
		if scan.file == "" {
			return fmt.Errorf("nothing is in the relay log, though %s was received and %s is applied", scan.GTID, scan.Applied)
		}
	}
	if scan.torn || r.SQLErrno == numRelayLogRead {
		if err := c.applySerially(ctx); err != nil {
			return err
		}
	}
	if delaySeconds == 0 {
		c.local.Lifts.LiftingDelay(r)
	}
	if err := c.keepRelayLog(ctx, scan, delaySeconds); err != nil {
		return err
	}
	return c.Exec(ctx, "start sql thread", "START SLAVE SQL_THREAD")
}

// keepRelayLog leaves GTID mode, and puts the stopped SQL thread at the first unapplied transaction.
func (c *session) keepRelayLog(ctx context.Context, scan relayScan, delaySeconds int64) error {
	file, err := core.QuoteMax("relay log", scan.file, core.MaxPathLiteral)
	if err != nil {
		return err
	}
	return c.Exec(ctx, "keep relay log", "CHANGE MASTER "+c.relayOf+"TO RELAY_LOG_FILE="+file+
		", RELAY_LOG_POS="+strconv.FormatUint(scan.pos, 10)+
		", MASTER_LOG_FILE='"+noSourceFile+"', MASTER_LOG_POS=4, MASTER_USE_GTID=no, MASTER_DELAY="+strconv.FormatInt(delaySeconds, 10))
}

// relayScan adds the location of the first unapplied transaction, if the relay log was read.
type relayScan struct {
	core.Received
	file string // empty: none
	pos  uint64 // bytes
	torn bool   // a file ends within an event

	jumps, skips bool // see groupReader

	missing string       // the file at which the reading ended
	kept    core.KeptLog // which GTID does not count
}

// inRelayLog returns the replica's positions. It trusts Gtid_IO_Pos only while a thread runs, and otherwise reads the
// relay log. A restart clears Gtid_IO_Pos, and after CHANGE MASTER the value may name deleted transactions. Nor does it
// count a kept log that was put back.
func (c *session) inRelayLog(ctx context.Context) (scan relayScan, _ error) {
	for range maxRelayFiles {
		r, err := c.Replica(ctx)
		if err != nil {
			return scan, err
		}
		if scan.missing != "" && filepath.Base(r.RelayFile) <= filepath.Base(scan.missing) {
			break // otherwise the applier has overtaken the reading, and deleted that file
		}
		_, _, applied, err := c.gtids(ctx)
		if err != nil {
			return scan, err
		}
		kept, err := c.local.keptFor(r)
		if err != nil {
			return scan, err
		}
		putBack := kept.GTID != "" && r.UsingGTID == "No"
		if r.GtidIOPos != "" && !putBack && (r.ReceiverRuns() || r.Applying()) {
			return relayScan{Received: core.Received{GTID: r.GtidIOPos, Applied: applied}, kept: kept}, nil
		}
		scan, err = c.scanRelayLog(ctx, r, applied)
		scan.kept = kept
		if err != nil || !r.Applying() || scan.missing == "" {
			return scan, err
		}
	}
	return scan, nil
}

// scanRelayLog reads the relay log from where it is executed to its end.
//
// With init_rpl_role=SLAVE or an unsynced binary log, crash recovery can roll back the last applied transactions, so
// Relay_Log_Pos may lie beyond them. If the sequence numbers jump there, the file is read again from its start.
func (c *session) scanRelayLog(ctx context.Context, r *core.Replication, applied string) (relayScan, error) {
	scan, err := c.scanRelayLogFrom(ctx, r.RelayFile, r.RelayPos, applied)
	if err == nil && scan.jumps && r.RelayPos > 4 {
		return c.scanRelayLogFrom(ctx, r.RelayFile, 0, applied)
	}
	return scan, err
}

// scanRelayLogFrom takes a relay log for empty if it begins after transactions that the server lacks. Applying it would skip
// them without an error, even with gtid_strict_mode.
func (c *session) scanRelayLogFrom(ctx context.Context, file string, from uint64, applied string) (relayScan, error) {
	scan := relayScan{Received: core.Received{GTID: applied, Applied: applied, FromRelayLog: true}}
	have, err := core.ParseGTIDPos(applied)
	if err != nil || file == "" {
		return scan, err
	}
	defer func(usual time.Duration) { c.Timeout = usual }(c.Timeout)
	c.Timeout = readFileTimeout
	g := groupReader{applied: have, got: have}
	for range maxRelayFiles {
		name, err := core.QuoteMax("relay log", file, core.MaxPathLiteral)
		if err != nil {
			return scan, err
		}
		query := "SHOW RELAYLOG " + c.relayOf + "EVENTS IN " + name
		if from > 4 { // every file starts with a 4-byte magic number
			query += " FROM " + strconv.FormatUint(from, 10)
		}
		err = c.Each(ctx, "read relay log", query, func(row core.Record) error { return g.event(file, row) })
		if core.ErrNumber(err) == core.NumUnknownRelayLog && strings.Contains(err.Error(), "Could not find target log") {
			scan.missing = file
			break
		}
		// Any other 1220 is a file's end, torn by a crash. A later file may follow.
		if err != nil && core.ErrNumber(err) != core.NumUnknownRelayLog {
			return scan, err
		}
		scan.torn = scan.torn || err != nil
		if file, err = nextLogFile(file); err != nil {
			return scan, err
		}
		from = 0
	}
	scan.jumps, scan.skips = g.jumps, g.skips
	if !g.skips {
		scan.GTID, scan.file, scan.pos = g.got.String(), g.file, g.pos
	}
	return scan, nil
}

// groupReader tracks the transactions of a relay log. Only complete transactions count, because a replica acknowledges
// a transaction's end.
type groupReader struct {
	applied, got core.GTIDPos
	open         *core.GTID // the transaction that is being read
	openFile     string
	openPos      uint64
	single       bool // open is one statement without BEGIN
	file         string
	pos          uint64 // of the first whole transaction that is not applied

	source core.GTIDPos // what the source had before open, by Gtid_list events and the last applied transactions
	listed bool         // a Gtid_list event was read, so source has every domain
	jumps  bool         // a domain's first unapplied transaction does not have the next number
	skips  bool         // nothing shows that the source left out the numbers in between
}

// readGTIDList takes the Info of a Gtid_list event, such as "[0-1-7,0-2-9]".
func (g *groupReader) readGTIDList(info string) error {
	g.listed = true
	for text := range strings.FieldsFuncSeq(info, func(r rune) bool { return strings.ContainsRune("[], \n", r) }) {
		gtid, err := core.ParseGTID(text)
		if err != nil {
			return err
		}
		g.source = g.source.Merge(core.GTIDPos{gtid.Domain: gtid})
	}
	return nil
}

func (g *groupReader) event(file string, row core.Record) error {
	kind, info := row["Event_type"], row["Info"]
	if kind == "Gtid_list" {
		return g.readGTIDList(info)
	}
	if kind == "Gtid" {
		at := strings.LastIndex(info, "GTID ")
		if at < 0 {
			return fmt.Errorf("%w: event %q", core.ErrBadGTID, core.Clip(info))
		}
		text, _, _ := strings.Cut(info[at+len("GTID "):], " ") // a commit id may follow
		gtid, err := core.ParseGTID(text)
		if err != nil {
			return err
		}
		g.open, g.openFile, g.openPos = &gtid, file, row.Uint("Pos")
		g.single = !strings.HasPrefix(info, "BEGIN") && !strings.HasPrefix(info, "XA START")
		return nil
	}
	if g.open == nil {
		return nil
	}
	switch {
	case kind == "Xid", kind == "XA_prepare":
	case kind == "Query" && (g.single || info == "COMMIT" || info == "ROLLBACK"):
	default:
		return nil
	}
	whole := core.GTIDPos{g.open.Domain: *g.open}
	if g.file == "" && !g.applied.Covers(whole) {
		g.file, g.pos = g.openFile, g.openPos
	}
	g.checkSequence(*g.open)
	if g.open.Seq == g.applied[g.open.Domain].Seq {
		g.source = g.source.Merge(whole)
	}
	g.got = g.got.Merge(whole)
	g.open = nil
	return nil
}

// checkSequence looks for a gap between what is applied and a domain's first unapplied transaction. A source may leave out
// numbers, by gtid_seq_no or SkipSequence. A file that began at max_relay_log_size has no Gtid_list event to show that.
func (g *groupReader) checkSequence(next core.GTID) {
	last := g.applied[next.Domain].Seq
	if g.got[next.Domain].Seq > last || next.Seq <= last+1 {
		return
	}
	g.jumps = true
	if before, known := g.source[next.Domain]; known || g.listed {
		g.skips = g.skips || last < before.Seq && before.Seq < next.Seq
	} else {
		g.skips = g.skips || next.Seq-last < sequenceGap
	}
}

// nextLogFile increments a name such as relay-bin.000009.
func nextLogFile(file string) (string, error) {
	dot := strings.LastIndexByte(file, '.')
	n, err := strconv.ParseUint(file[dot+1:], 10, 63)
	if dot < 0 || err != nil {
		return "", fmt.Errorf("log file %q has no number", core.Clip(file))
	}
	return fmt.Sprintf("%s.%06d", file[:dot], n+1), nil
}
