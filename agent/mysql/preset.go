package mysql

import (
	"context"
	"fmt"
	"time"
)

// presetApply bounds Preset's wait for the applier. A replica that needs longer is repointed the ordinary way.
const presetApply = 200 * time.Millisecond

// Preset does the slow part of Follow ahead: it applies the relay log, stores src as the source, and restarts the SQL
// thread. The IO thread stays stopped, so the server takes nothing from src. The next Follow of src only starts that
// thread, and a Follow of another source undoes Preset. After an error the server may be stopped, but has lost nothing.
func (s *Server) Preset(ctx context.Context, src Source) error {
	options, err := s.sourceOptions(src)
	if err != nil {
		return err
	}
	return s.change(ctx, "presetting the source", func(c *session) error {
		r, err := c.replica(ctx)
		if err != nil {
			return err
		}
		if !r.Running() || r.SQLDelay > 0 || r.UsingGTID != usingSlavePos {
			return fmt.Errorf("%w: it is stopped, delayed or does not use GTIDs", ErrReplication)
		}
		change, err := s.changeMaster(ctx, src, options, false)
		if err != nil {
			return err
		}
		if err := c.stopSource(ctx); err != nil {
			return err
		}
		if err := c.stopDrained(ctx); err != nil { // R27: CHANGE MASTER deletes the relay log
			return err
		}
		// An abandoned statement could take effect in the middle of the next operation.
		whole := context.WithoutCancel(ctx)
		if err := c.exec(whole, "change master", change); err != nil {
			return err
		}
		// The first thread to start pays for a new relay log.
		if err := c.exec(whole, "start sql thread", "START SLAVE SQL_THREAD"); err != nil {
			return err
		}
		s.preset.Store(&change)
		return nil
	})
}

// stopDrained stops a running replica once it has applied all that it received. Unlike drain, it kills no session.
func (c *session) stopDrained(ctx context.Context) error {
	if err := c.stopReceiving(ctx); err != nil {
		return err
	}
	scan, err := c.received(ctx)
	if err != nil {
		return err
	}
	want, err := ParseGTIDPos(scan.GTID)
	if err != nil {
		return err
	}
	if err := c.waitPosition(ctx, want, presetApply); err != nil {
		return err
	}
	_, err = c.stopApplying(ctx)
	return err
}

// startPreset starts the IO thread if the server is still as Preset left it for src. Otherwise it changes nothing. A
// preset serves one Follow only.
func (s *Server) startPreset(ctx context.Context, c *session, r *Replication, src Source, change string) (started bool, err error) {
	preset := s.preset.Swap(nil)
	if preset == nil || *preset != change || r == nil || r.Source() != src.address() || r.UsingGTID != usingSlavePos ||
		r.IORunning != "No" || r.SQLRunning != "Yes" {
		return false, nil
	}
	v, err := c.one(ctx, "read positions",
		"SELECT @@global.gtid_slave_pos = @@global.gtid_current_pos AND NOT @@global.rpl_semi_sync_master_enabled AS plain")
	if err != nil || !v.on("plain") {
		return false, err
	}
	if err := src.ready(ctx); err != nil {
		return false, err
	}
	if s.cfg.SemiSync {
		if err := c.exec(ctx, "set semi-sync replica", replicaStatement(!src.Async)); err != nil {
			return false, err
		}
	}
	return true, c.exec(ctx, "start io thread", "START SLAVE IO_THREAD")
}
