package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Settings of a replica's connection to its source.
const (
	usingSlavePos    = "Slave_Pos"
	connectRetry     = "1"   // seconds
	heartbeatSeconds = "0.5" // slave_net_timeout handles a longer silence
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
	// Ready, if set, is called before Follow does more than stop replication. Its error fails Follow.
	Ready func(context.Context) error

	until GTIDPos // where replication stops by itself; nil: nowhere
}

func (src Source) address() string {
	return net.JoinHostPort(src.Host, strconv.Itoa(int(src.Port)))
}

func (src Source) ready(ctx context.Context) error {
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

// Follow makes the server read-only, then a replica of src. It waits up to the statement timeout for the connection. A
// *ReplicationError explains a failure: the server retries ErrSourceUnreachable, while ErrErrant and ErrPurged need a
// rebuild.
//
// Follow refuses with ErrWaitingForAck while commits wait, because turning the semi-sync source off would report them
// as safe. Such a server must be killed and restarted as a replica (R22).
func (s *Server) Follow(ctx context.Context, src Source) (Following, error) {
	var f Following
	start := time.Now()
	err := s.change(ctx, "following", func(c *session) error { return s.follow(ctx, c, src, &f) })
	f.TotalMS = milliseconds(time.Since(start))
	if err != nil && errors.Is(ctx.Err(), context.Canceled) { // the caller yielded to an order, or is stopping
		s.log.Debug("following was given up", "source", src.Host, "port", src.Port, "error", err)
		return f, err
	}
	if err != nil {
		s.log.Warn("following failed", "source", src.Host, "port", src.Port, "error", err)
		return f, err
	}
	if !f.Already {
		s.log.Info("following", "source", src.Host, "port", src.Port, "demoted", f.Demoted, "ms", f.TotalMS)
	}
	return f, nil
}

func (s *Server) follow(ctx context.Context, c *session, src Source, f *Following) error {
	options, err := s.sourceOptions(src)
	if err != nil {
		return err
	}
	var fence FenceResult
	if err := s.boundedReadOnly(ctx, c, &fence); err != nil {
		return err
	}
	r, err := c.singleSource(ctx)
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
		if err := src.ready(ctx); err != nil {
			return err
		}
	}
	if err := s.demote(ctx, c, r, f); err != nil {
		return err
	}
	if src.Unrecorded && r != nil {
		if err := s.keepUnserved(ctx, c, r, src); err != nil {
			return err
		}
	} else if same {
		// CHANGE MASTER deletes the relay log, whose transactions may exist only on this source. A different source is the
		// new primary and has every transaction that counts.
		if err := c.keepReceived(ctx, r, s.cfg.StatementTimeout); err != nil {
			return err
		}
	}
	if r == nil {
		if err := s.inherit(ctx, c, src); err != nil {
			return err
		}
	}
	stop := s.Unblock(ctx) // a blocked applier delays STOP SLAVE, and so the acknowledgements
	err = s.repoint(ctx, c, src, change, f)
	if stop(); err != nil {
		return err
	}
	f.Replication, err = c.awaitConnected(ctx, s.cfg.StatementTimeout)
	if err == nil {
		err = f.Replication.Err()
	}
	return s.explained(ctx, src, err)
}

// follows reports whether everything is as Follow would make it.
func (s *Server) follows(ctx context.Context, c *session, r *Replication, src Source) (bool, error) {
	if r == nil || r.SourceHost != src.Host || r.SourcePort != src.Port || r.SourceUser != s.cfg.ReplicationUser ||
		r.UsingGTID != usingSlavePos || s.LacksTLS(r) || !r.Running() {
		return false, nil
	}
	v, err := c.settings(ctx, "read semi-sync", `SHOW GLOBAL VARIABLES WHERE Variable_name IN
('rpl_semi_sync_master_enabled','rpl_semi_sync_slave_enabled')`)
	if err != nil || v.on("rpl_semi_sync_master_enabled") {
		return false, err
	}
	if !s.cfg.SemiSync {
		return true, nil
	}
	active, err := c.acknowledges(ctx)
	want := !src.Async
	return v.on("rpl_semi_sync_slave_enabled") == want && active == want, err
}

// checkErrant refuses transactions that the source lacks. On a receiving replica only local writes count, because
// others may have arrived after the source's state was read.
func (s *Server) checkErrant(ctx context.Context, c *session, src Source, receiving bool) error {
	if src.GTIDState == "" {
		return nil
	}
	source, err := ParseGTIDState(src.GTIDState)
	if err != nil {
		return fmt.Errorf("state of the source: %w", err)
	}
	_, binlogState, slavePos, err := c.gtids(ctx)
	if err != nil {
		return err
	}
	mine, err := executed(binlogState, slavePos)
	if err != nil {
		return err
	}
	errant := Errant(mine, source)
	if len(errant) > 0 && receiving {
		own, err := c.value(ctx, "read server_id", "SELECT @@global.server_id")
		if err != nil {
			return err
		}
		errant = slices.DeleteFunc(errant, func(g GTID) bool { return strconv.FormatUint(uint64(g.Server), 10) != own })
	}
	if len(errant) > 0 {
		return &ErrantError{GTIDs: errant}
	}
	return nil
}

// demote ends a primary's writer sessions, open transactions, event scheduler and semi-sync source.
func (s *Server) demote(ctx context.Context, c *session, r *Replication, f *Following) error {
	if r == nil {
		if err := c.hopelessAck(ctx); err != nil {
			return err
		}
		v, err := c.version(ctx)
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
		sctx, cancel := context.WithTimeout(ctx, s.cfg.StatementTimeout)
		defer cancel()
		if err := s.sweep(sctx, c, w, true, &f.Killed); err != nil {
			if errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("%w: %w", ErrFenceTimeout, err)
			}
			return err
		}
	}
	if err := c.stopSource(ctx); err != nil {
		return err
	}
	if r == nil { // an old primary: the new primary has all its transactions
		s.endDumps(ctx, c, 0)
	}
	return nil
}

// repoint changes the source and starts replication.
func (s *Server) repoint(ctx context.Context, c *session, src Source, change string, f *Following) error {
	if err := c.stopIO(ctx); err != nil {
		return err
	}
	if _, err := c.stopApplying(ctx); err != nil {
		return err
	}
	if err := src.ready(ctx); err != nil {
		return err
	}
	if s.cfg.SemiSync {
		if err := c.exec(ctx, "set semi-sync replica", replicaStatement(!src.Async)); err != nil {
			return err
		}
	}
	v, err := c.version(ctx)
	if err != nil {
		return err
	}
	pos, err := c.one(ctx, "read positions", "SELECT @@global.gtid_slave_pos AS s, @@global.gtid_current_pos AS c")
	if err != nil {
		return err
	}
	// An old primary has local transactions that gtid_slave_pos lacks.
	if f.Demoted = pos["s"] != pos["c"]; f.Demoted {
		if v.demotes() {
			change += ", MASTER_DEMOTE_TO_SLAVE=1"
		} else if err := c.adoptOwn(ctx); err != nil {
			return err
		}
	}
	if err := c.exec(ctx, "change master", change); err != nil {
		return err
	}
	if src.until != nil {
		return c.exec(ctx, "start slave", "START SLAVE UNTIL master_gtid_pos='"+src.until.String()+"'")
	}
	return c.exec(ctx, "start slave", "START SLAVE")
}

// adoptOwn is MASTER_DEMOTE_TO_SLAVE for servers that do not know it.
func (c *session) adoptOwn(ctx context.Context) error {
	return c.exec(ctx, "adopt own transactions", "SET GLOBAL gtid_slave_pos=@@global.gtid_current_pos")
}

// keepReceived applies the relay log before it is deleted.
func (c *session) keepReceived(ctx context.Context, r *Replication, timeout time.Duration) error {
	if r.SQLRunning != "Yes" && r.IORunning != "No" {
		// A running IO thread keeps the relay log while the SQL thread starts.
		if err := c.exec(ctx, "start sql thread", "START SLAVE SQL_THREAD"); err != nil {
			return err
		}
	}
	_, err := c.drain(ctx, timeout)
	return err
}

// changeMaster builds the statement for src, without MASTER_DEMOTE_TO_SLAVE. The statement holds a password: keep it
// out of logs and errors. If no TLS settings are known, the server's defaults apply.
func (s *Server) changeMaster(ctx context.Context, src Source, options []string, same bool) (string, error) {
	t, err := s.sourceTLS(ctx)
	if err == nil && !same {
		err = s.checkOffersTLS(ctx, src, t)
	}
	if err != nil {
		return "", err
	}
	var l literals
	if t != nil {
		options = slices.Concat(options, t.options(l.quote))
	}
	return "CHANGE MASTER TO " + strings.Join(options, ", "), l.err
}

// sourceOptions returns the options of CHANGE MASTER that do not depend on the server's state.
func (s *Server) sourceOptions(src Source) ([]string, error) {
	if src.Host == "" || src.Port == 0 {
		return nil, fmt.Errorf("source %q port %d: host and port are needed", clip(src.Host), src.Port)
	}
	if host, port, err := splitAddress(s.cfg.Address); err == nil && host == src.Host && port == src.Port {
		return nil, fmt.Errorf("%w: a server cannot follow itself", ErrSameServerID)
	}
	if s.cfg.ReplicationUser == "" {
		return nil, errors.New("no replication account is configured")
	}
	password, err := s.cfg.ReplicationPassword()
	if err != nil {
		return nil, fmt.Errorf("read password of %s: %w", s.cfg.ReplicationUser, err)
	}
	var l literals
	options := []string{
		"MASTER_HOST=" + l.quote("source host", src.Host, maxHostLiteral),
		"MASTER_PORT=" + strconv.Itoa(int(src.Port)),
		"MASTER_USER=" + l.quote("replication user", s.cfg.ReplicationUser, maxUserLiteral),
		"MASTER_PASSWORD=" + l.quote("replication password", password, maxPasswordLiteral),
		"MASTER_CONNECT_RETRY=" + connectRetry,
		"MASTER_HEARTBEAT_PERIOD=" + heartbeatSeconds,
		"MASTER_USE_GTID=slave_pos",
	}
	return options, l.err
}

// literals quotes the values of one statement, and collects the errors.
type literals struct{ err error }

func (l *literals) quote(what, v string, limit int) string {
	literal, err := quoteMax(what, v, limit)
	l.err = errors.Join(l.err, err)
	return literal
}

func bit(b bool) string {
	if b {
		return "1"
	}
	return "0"
}
