package mariadb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// After a restart, a drain or a change of the source, MariaDB receives by GTID only into a new relay log. Commits may wait for
// this replica, so it does not apply the old one first. It keeps that log, and fetches the backlog again (R53).

const (
	// shortBacklog is about the time that keeping a relay log takes. A backlog that is applied sooner is not kept.
	shortBacklog = 20 * time.Millisecond
	// applyMeanwhile is how long Follow waits for the applier while the source cannot send the backlog.
	applyMeanwhile = time.Second
)

var (
	errNotAdmitted = errors.New("the keepers have not compared the source's process with its replicas yet")
	errSourceLacks = errors.New("the source lacks transactions of the relay log")
)

// beforeReconnecting saves the backlog of a replica that stays with its source. Unless kept, the relay log must be applied.
func (s *Server) beforeReconnecting(ctx context.Context, c *session, r *core.Replication, src core.Source) (kept bool, err error) {
	stopped := !r.ReceiverRuns()
	if stopped && r.UsingGTID == core.UsingSlavePos && r.IOErrno != 0 && !core.Retried(r.IOErrno) {
		s.refetchFails.Store(true)
	}
	lockedOut := r.Connecting() && r.IOErrno != 0 && r.Applying()
	if s.Cfg.KeptRelayLog == "" || !stopped && !lockedOut || s.refetchFails.Load() {
		return false, nil
	}
	scan, backlog, err := c.backlog(ctx, r)
	if err != nil || len(backlog) == 0 {
		return false, err
	}
	refusal := s.sendsAgain(ctx, c, src, scan, backlog)
	if refusal == nil && lockedOut {
		s.refetchFails.Store(true) // until the receiver gets in
		if err := s.EndReceiving(ctx, c.Session); err != nil {
			return false, err
		}
		scan, refusal = c.inRelayLog(ctx) // it may have got in meanwhile
	}
	if refusal == nil {
		refusal = c.keep(ctx, scan, r, src)
	}
	if refusal == nil || lockedOut {
		return refusal == nil, nil
	}
	return false, c.applyInstead(ctx, refusal)
}

// beforeNewSource stops the receiver, and saves the backlog of a replica that changes to a new primary. That server has
// every transaction that counts, so a relay log with others is given up. But it may be lost before it has sent them.
func (s *Server) beforeNewSource(ctx context.Context, c *session, r *core.Replication, src core.Source) (kept bool, err error) {
	if s.Cfg.KeptRelayLog == "" {
		return false, nil
	}
	if err := s.interrupting(ctx, src, c.stopIO); err != nil {
		return false, err
	}
	// The same FLUSH may have cost the new primary its binary log, and then only this relay log has the backlog.
	if r.SQLErrno != 0 && s.takeBackAlone(ctx, c) {
		mended := *r
		mended.SQLErrno = 0 // the server shows the error until the thread starts
		r = &mended
	}
	scan, backlog, err := c.backlog(ctx, r)
	if err != nil || len(backlog) == 0 {
		return false, err
	}
	switch refusal := s.sendsAgain(ctx, c, src, scan, backlog); {
	case errors.Is(refusal, errSourceLacks), errors.Is(refusal, core.ErrErrant):
		return false, nil
	case core.ErrNumber(refusal) == core.NumFatalRead:
		defer s.Unblock(ctx)()
		return false, c.applyInstead(ctx, refusal)
	case refusal != nil:
		return false, fmt.Errorf("the relay log stays until %s can send it again: %w", src.Address(), refusal)
	}
	if err := c.keep(ctx, scan, r, src); err != nil {
		s.Log.Warn("only the new primary has this replica's backlog until it is fetched again", "error", err)
		return false, ctx.Err()
	}
	return true, nil
}

// applyInstead applies a backlog that cannot be fetched again now. After a *PositionTimeoutError, call Follow again.
func (c *session) applyInstead(ctx context.Context, refusal error) error {
	if ctx.Err() != nil {
		return refusal
	}
	if _, err := c.drain(ctx, applyMeanwhile); err != nil {
		return fmt.Errorf("%w; it applies its relay log before it receives: %v", err, refusal)
	}
	return nil
}

// backlog returns the last unapplied transaction of each domain that has one. It returns none for a replica that does not
// replicate by GTID or that a local write has stopped, because gtid_slave_pos may then be wrong.
func (c *session) backlog(ctx context.Context, r *core.Replication) (scan relayScan, backlog []core.GTID, err error) {
	drains := r.SourceFile == noSourceFile
	if r.UsingGTID == "No" && !drains || r.SQLErrno == core.NumGTIDOrder {
		return scan, nil, nil
	}
	if scan, err = c.inRelayLog(ctx); err != nil {
		return scan, nil, err
	}
	all, _, err := withKept(scan.GTID, scan.kept)
	received, err1 := core.ParseGTIDPos(all)
	applied, err2 := core.ParseGTIDPos(scan.Applied)
	if err := cmp.Or(err, err1, err2); err != nil || applied.Covers(received) {
		return scan, nil, err
	}
	if r.Applying() {
		if done, err := (steps{}).Await(ctx, c.Session, received.Set(), shortBacklog); done || err != nil {
			return scan, nil, err
		}
	}
	return scan, core.Entries(received.Set().Minus(applied.Set())), nil
}

// sendsAgain returns nil if src has passed R29, and has the whole backlog in its binary logs.
func (s *Server) sendsAgain(ctx context.Context, c *session, src core.Source, scan relayScan, backlog []core.GTID) error {
	if err := c.onlyReplicated(ctx); err != nil { // repoint would count a local write as received
		return err
	}
	theirs, err := s.admittedHistory(ctx, src)
	if err != nil {
		return err
	}
	mine, err1 := core.ParseGTIDState(core.JoinGTIDs(backlog))
	end, err2 := core.ParseGTIDPos(scan.Applied)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	if lacks := core.Errant(mine, theirs); len(lacks) > 0 {
		return fmt.Errorf("%w: %s", errSourceLacks, core.JoinGTIDs(lacks))
	}
	skipped := false // by SkipSequence, so that a higher number proves nothing
	for _, g := range backlog {
		end = end.Merge(core.GTIDPos{g.Domain: g})
		skipped = skipped || theirs.Set().Position().Last(g.Domain).Seq >= g.Seq+sequenceGap/2
	}
	if skipped {
		if err := s.dumpFrom(ctx, c, src, end, true); core.ErrNumber(err) == core.NumFatalRead {
			return fmt.Errorf("%w: %v", errSourceLacks, err)
		} else if err != nil {
			return err
		}
	}
	if src.Async && s.Cfg.SemiSync {
		if err := s.checkSupplier(ctx, c, src, ""); err != nil {
			return err
		}
	}
	return s.serves(ctx, c, src)
}

// admittedHistory returns the transactions of src, if its running process has passed R29.
func (s *Server) admittedHistory(ctx context.Context, src core.Source) (core.GTIDState, error) {
	source, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return nil, err
	}
	defer source.End()
	v, err := source.One(ctx, "ask the source what it has", `SELECT @@global.gtid_binlog_state AS state, @@global.gtid_slave_pos AS pos,
UNIX_TIMESTAMP() AS now, VARIABLE_VALUE AS uptime FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Uptime'`)
	if err != nil {
		return nil, err
	}
	if src.Admitted != nil && !src.Admitted(int64(v.Uint("now")-v.Uint("uptime"))) {
		return nil, errNotAdmitted
	}
	return core.Executed(v["state"], v["pos"])
}

// keep keeps the relay log of a stopped receiver. A kept log that has more stays.
func (c *session) keep(ctx context.Context, scan relayScan, r *core.Replication, src core.Source) error {
	log := scan.kept
	_, more, err := withKept(scan.GTID, log)
	if err == nil && !more {
		log.GTID = scan.GTID
		log.Files, err = c.local.RelayFiles(ctx, c.Session)
	}
	if err != nil {
		return err
	}
	log.Sources = slices.Compact([]string{r.Source(), src.Address()})
	if err := c.local.Kept.Keep(log); err != nil {
		return err
	}
	c.local.Log.Info("keeping the relay log until the backlog is fetched again", "applied", scan.Applied, "received", log.GTID, "source", src.Address())
	return nil
}
