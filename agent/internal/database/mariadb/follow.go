package mariadb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func (s *Server) follow(ctx context.Context, c *session, src core.Source, f *core.Following) error {
	options, err := s.sourceOptions(s.Addressed(ctx, src))
	if err != nil {
		return err
	}
	var fence core.FenceResult
	if err := s.BoundedReadOnly(ctx, c.Session, &fence); err != nil {
		return err
	}
	r, err := c.SingleSource(ctx)
	if err != nil {
		return err
	}
	if err := c.skipped(ctx, r); err != nil {
		return err
	}
	same := r != nil && (src.Known || r.SourceHost == src.Host && r.SourcePort == src.Port)
	if err := s.checkErrant(ctx, c, src, same && r.Running()); err != nil {
		return err
	}
	if f.Already, err = s.follows(ctx, c, r, src); err != nil || f.Already {
		f.Replication = r
		return err
	}
	change, err := s.changeMaster(ctx, src, options, same)
	if err != nil {
		return err
	}
	if r == nil || same { // a demotion or a drain does more than stop replication
		if err := core.Ready(ctx, src); err != nil {
			return err
		}
	}
	if err := s.demote(ctx, c, r, f); err != nil {
		return err
	}
	if s.ReceivesAlone(r, src) {
		return s.receiveAlone(ctx, c, r, src, change, f)
	}
	if s.OnlyStopped(r, src) && r.Applying() {
		if started, err := s.ReceiveBesideBacklog(ctx, c.Session, src, f); started || err != nil {
			return err
		}
	}
	if f.Replication, err = s.saveBacklog(ctx, c, r, src, same); err != nil || f.Replication != nil {
		return err
	}
	if r == nil {
		if err := s.inherit(ctx, c, src); err != nil {
			return err
		}
	}
	delay, err := c.delayOption(ctx)
	if err != nil {
		return err
	}
	stop := s.Unblock(ctx) // a blocked applier delays STOP SLAVE, and so the acknowledgements
	err = s.repoint(ctx, c, src, change+delay, "START SLAVE", f)
	stop()
	if err != nil {
		return err
	}
	s.Lifts.ForgetDelay()
	f.Replication, err = c.AwaitConnected(ctx, s.ConnectTimeout(src.Address()))
	if err == nil {
		err = f.Replication.Err()
	}
	return s.Explained(ctx, src, err)
}

// saveBacklog keeps or applies what a failover needs of the relay log, which CHANGE MASTER deletes. It returns the replica's
// status if that has made the change needless.
func (s *Server) saveBacklog(ctx context.Context, c *session, r *core.Replication, src core.Source, same bool) (mended *core.Replication, err error) {
	kept := false
	switch {
	case r == nil:
	case src.Unrecorded:
		err = s.keepUnserved(ctx, c, r, src)
	case same:
		if kept, err = s.beforeReconnecting(ctx, c, r, src); err == nil && !kept {
			mended, err = s.applyReceived(ctx, c, r, src)
		}
	default:
		kept, err = s.beforeNewSource(ctx, c, r, src)
	}
	if kept || mended != nil || err != nil {
		return mended, err
	}
	if earlier, err := s.Kept.Get(); err != nil || r == nil && slices.Contains(earlier.Sources, src.Address()) {
		return nil, err // a power cut has emptied master.info
	}
	return nil, s.Kept.Drop()
}

// follows reports whether everything is as Follow would make it.
func (s *Server) follows(ctx context.Context, c *session, r *core.Replication, src core.Source) (bool, error) {
	if r == nil || r.SourceHost != src.Host || r.SourcePort != src.Port || r.OtherOptions != "" || s.LacksTLS(r) || r.Readdress || r.StaleLogin || !r.Running() {
		return false, nil
	}
	v, err := c.Settings(ctx, "read semi-sync", `SHOW GLOBAL VARIABLES WHERE Variable_name IN
('rpl_semi_sync_master_enabled','rpl_semi_sync_slave_enabled')`)
	if err != nil || v.On("rpl_semi_sync_master_enabled") {
		return false, err
	}
	if !s.Cfg.SemiSync {
		return true, nil
	}
	active, err := s.Acknowledges(ctx, c.Session)
	want := !src.Async
	return v.On("rpl_semi_sync_slave_enabled") == want && active == want, err
}

// checkErrant refuses transactions that the source lacks. On a receiving replica only local writes count, because
// others may have arrived after the source's state was read.
func (s *Server) checkErrant(ctx context.Context, c *session, src core.Source, receiving bool) error {
	if src.GTIDState == "" {
		return nil
	}
	source, err := core.ParseGTIDState(src.GTIDState)
	if err != nil {
		return fmt.Errorf("state of the source: %w", err)
	}
	_, binlogState, slavePos, err := c.gtids(ctx)
	if err != nil {
		return err
	}
	mine, err := core.Executed(binlogState, slavePos)
	if err != nil {
		return err
	}
	errant := core.Errant(mine, source)
	if len(errant) > 0 && receiving {
		own, err := c.Value(ctx, "read server_id", "SELECT @@global.server_id")
		if err != nil {
			return err
		}
		errant = slices.DeleteFunc(errant, func(g core.GTID) bool { return strconv.FormatUint(uint64(g.Server), 10) != own })
	}
	if len(errant) > 0 {
		return &core.ErrantError{GTIDs: errant}
	}
	return nil
}

// demote ends a primary's writer sessions, open transactions, event scheduler and semi-sync source.
func (s *Server) demote(ctx context.Context, c *session, r *core.Replication, f *core.Following) error {
	if r == nil {
		if err := s.HopelessAck(ctx, c.Session); err != nil {
			return err
		}
		v, err := c.Version(ctx)
		if err != nil {
			return err
		}
		w, err := c.writers(ctx, v)
		if err != nil {
			return err
		}
		if _, err := s.stopScheduler(ctx, c); err != nil {
			return err
		}
		sctx, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
		defer cancel()
		if err := s.sweep(sctx, c, w, true, &f.Killed); err != nil {
			if errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("%w: %w", core.ErrFenceTimeout, err)
			}
			return err
		}
	}
	if err := c.stopSource(ctx); err != nil {
		return err
	}
	if r == nil { // an old primary: the new primary has all its transactions
		s.EndDumps(ctx, c.Session, 0)
	}
	return nil
}

// repoint changes the source, and starts replication with the statement start.
func (s *Server) repoint(ctx context.Context, c *session, src core.Source, change, start string, f *core.Following) error {
	if err := s.interrupting(ctx, src, c.stopThreads); err != nil {
		return err
	}
	if err := core.Ready(ctx, src); err != nil {
		return err
	}
	if s.Cfg.SemiSync {
		if err := c.Exec(ctx, "set semi-sync replica", replicaStatement(!src.Async)); err != nil {
			return err
		}
	}
	v, err := c.Version(ctx)
	if err != nil {
		return err
	}
	pos, err := c.One(ctx, "read positions", "SELECT @@global.gtid_slave_pos AS s, @@global.gtid_current_pos AS c")
	if err != nil {
		return err
	}
	// An old primary has local transactions that gtid_slave_pos lacks.
	if f.Demoted = pos["s"] != pos["c"]; f.Demoted {
		if demotes(v) {
			change += ", MASTER_DEMOTE_TO_SLAVE=1"
		} else if err := c.adoptOwn(ctx); err != nil {
			return err
		}
	}
	if err := s.changeSource(ctx, c, src, change); err != nil {
		return err
	}
	return c.Exec(ctx, "start slave", start)
}

// stopThreads stops the IO thread, and then the applier.
func (c *session) stopThreads(ctx context.Context) error {
	if err := c.stopIO(ctx); err != nil {
		return err
	}
	_, err := c.stopApplying(ctx)
	return err
}

// adoptOwn is MASTER_DEMOTE_TO_SLAVE for servers that do not know it.
func (c *session) adoptOwn(ctx context.Context) error {
	return c.Exec(ctx, "adopt own transactions", "SET GLOBAL gtid_slave_pos=@@global.gtid_current_pos")
}

// applyReceived applies the relay log before it is deleted. If a start of the failed SQL thread was all that the replica
// needed, it returns the new status, and the IO thread was never stopped.
func (s *Server) applyReceived(ctx context.Context, c *session, was *core.Replication, src core.Source) (*core.Replication, error) {
	if !was.Applying() && was.ReceiverRuns() {
		// A running IO thread keeps the relay log while the SQL thread starts.
		if err := c.Exec(ctx, "start sql thread", "START SLAVE SQL_THREAD"); err != nil {
			return nil, err
		}
	}
	if err := s.ApplyWhileReceiving(ctx, c.Session, was, src); err != nil {
		return nil, err
	}
	if was.SQLErrno != 0 && was.SQLErrno != core.NumGTIDOrder {
		r, err := c.Replica(ctx)
		if err != nil {
			return nil, err
		}
		if mended, err := s.follows(ctx, c, r, src); mended || err != nil {
			return r, err
		}
	}
	_, failure := c.drain(ctx, s.Cfg.StatementTimeout)
	if failure == nil || !was.ReceiverRuns() {
		return nil, failure
	}
	// With both threads stopped, a start of the IO thread would delete the relay log.
	if r, err := c.Replica(ctx); err != nil || !r.Applying() || r.UsingGTID == "No" {
		return nil, errors.Join(failure, err)
	}
	return nil, s.ReceiveAgain(ctx, c.Session, src, failure)
}

// changeMaster builds the statement for src, without MASTER_DEMOTE_TO_SLAVE. The statement holds a password: keep it
// out of logs and errors. If no TLS settings are known, the server's defaults apply.
func (s *Server) changeMaster(ctx context.Context, src core.Source, options []string, same bool) (string, error) {
	t, err := s.SourceTLS(ctx)
	if err == nil && !same {
		err = s.CheckOffersTLS(ctx, src, t)
	}
	if err != nil {
		return "", err
	}
	var l core.Literals
	if t != nil {
		options = slices.Concat(options, core.TLSOptions(*t, "MASTER", l.Quote))
	}
	return "CHANGE MASTER TO " + strings.Join(options, ", "), l.Err
}

// sourceOptions returns the options of CHANGE MASTER that do not depend on the server's state.
func (s *Server) sourceOptions(src core.Source) ([]string, error) {
	options, err := s.SourceOptions(src, "MASTER", core.MaxPasswordLiteral)
	return append(options, "MASTER_USE_GTID=slave_pos"), err
}
