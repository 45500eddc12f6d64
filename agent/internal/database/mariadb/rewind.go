package mariadb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// rewindRole lends the agent's account what only BeginHistory needs. It exists in restored data until the rewind is complete.
const rewindRole = "zero_rewind"

// RewindAccounts returns SQL for restored data, which has the accounts of an earlier time. The SQL replaces the named users
// with this server's, including their hosts and passwords, and prepares BeginHistory. It holds hashes of passwords.
func (s *Server) RewindAccounts(ctx context.Context, users ...string) (string, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	var b strings.Builder
	for _, user := range users {
		rows, err := c.Query(ctx, "read zero's accounts", "SELECT Host, Priv FROM mysql.global_priv WHERE User=? ORDER BY Host", user)
		if err != nil {
			return "", err
		}
		if len(rows) > 0 {
			fmt.Fprintf(&b, "DELETE FROM mysql.global_priv WHERE User=_utf8mb4 X'%x';\n", user)
		}
		for _, r := range rows {
			fmt.Fprintf(&b, "INSERT INTO mysql.global_priv (Host, User, Priv) VALUES (_utf8mb4 X'%x', _utf8mb4 X'%x', _utf8mb4 X'%x');\n", r["Host"], user, r["Priv"])
		}
	}
	self, err := c.Value(ctx, "read the agent's account", "SELECT CURRENT_USER()")
	if err != nil {
		return "", err
	}
	at := strings.LastIndexByte(self, '@')
	if at < 0 {
		return "", fmt.Errorf("the agent is logged in as %q, which is no account", core.Clip(self))
	}
	fmt.Fprintf(&b, "FLUSH PRIVILEGES;\nCREATE OR REPLACE ROLE %s WITH ADMIN %s@%s;\n", rewindRole, sqlquote.Name(self[:at]), sqlquote.Name(self[at+1:]))
	fmt.Fprintf(&b, "GRANT BINLOG REPLAY, CREATE USER, EVENT, SET USER ON *.* TO %s;\n", rewindRole)
	return b.String(), nil
}

// CanStopEvents returns ErrEventsEnabled if a fence would now be refused with that error. It changes nothing.
func (s *Server) CanStopEvents(ctx context.Context) error {
	if s.Cfg.ManageEvents {
		return nil
	}
	c, err := s.workSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if scheduler, err := c.Value(ctx, "read event_scheduler", "SELECT @@global.event_scheduler"); err != nil || scheduler != "ON" {
		return err
	}
	return c.refuseEvents(ctx)
}

// Events returns the status in mysql.event of each event, by DB.NAME.
func (s *Server) Events(ctx context.Context) (map[string]string, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	list, err := c.Query(ctx, "list events", "SELECT db, name, status FROM mysql.event")
	status := map[string]string{}
	for i, name := range core.EventNames(list) {
		status[name] = list[i]["status"]
	}
	return status, err
}

// BeginHistory logs the first transaction of each domain on a read-only server whose data got the SQL of RewindAccounts. It then
// enables the events that ran before. It returns the server's position, and notes for the operator. BeginHistory may be repeated.
//
// The sequence numbers lie far past both histories, so no GTID names two transactions, and the server refuses every
// replica of the abandoned history (R29). The writer is a stranger, because a change of the writer is what marks a branch in an
// archive. The server's own id would claim the abandoned transactions for the new history.
func (s *Server) BeginHistory(ctx context.Context, h core.NewHistory) (position string, notes []string, err error) {
	end, err := s.Begin(ctx, "beginning a new history")
	if err != nil {
		return "", nil, err
	}
	defer end()
	c, err := s.workSession(ctx)
	if err != nil {
		return "", nil, err
	}
	defer c.Discard() // the session gets a role, and another server's id
	lent, err := c.takeRewindRole(ctx)
	if lent {
		notes, err = c.beginHistory(ctx, h)
		s.EndDumps(ctx, c.Session, 0) // a replica that connected earlier has not been compared with this history
	}
	if err == nil {
		position, err = c.Value(ctx, "read position", "SELECT @@global.gtid_binlog_pos")
	}
	if err != nil {
		return "", nil, fmt.Errorf("begin a new history on %s: %w", s.Cfg.Address, err)
	}
	return position, notes, nil
}

// CanBeginHistory returns nil if the agent's account has what BeginHistory needs.
func (s *Server) CanBeginHistory(ctx context.Context) error {
	c, err := s.workSession(ctx)
	if err != nil {
		return err
	}
	defer c.Discard()
	if lent, err := c.takeRewindRole(ctx); lent || err != nil {
		return err
	}
	return fmt.Errorf("%s lacks the role %s, so it does not run on the restored data", s.Cfg.Address, rewindRole)
}

// takeRewindRole returns false without an error once BeginHistory has dropped the role.
func (c *session) takeRewindRole(ctx context.Context) (bool, error) {
	count, err := c.Value(ctx, "read roles", "SELECT COUNT(*) FROM mysql.roles_mapping WHERE Role='"+rewindRole+"'")
	if err != nil || count == "0" {
		return false, err
	}
	err = c.Exec(ctx, "take the role "+rewindRole, "SET ROLE "+rewindRole)
	return err == nil, err
}

func (c *session) beginHistory(ctx context.Context, h core.NewHistory) (notes []string, err error) {
	v, err := c.One(ctx, "read the GTID state", "SELECT @@global.gtid_binlog_state AS st, @@global.gtid_domain_id AS domain")
	if err != nil {
		return nil, err
	}
	state, err := core.ParseGTIDState(v["st"])
	if err != nil {
		return nil, err
	}
	first, begun := h.From.Merge(h.Past), true
	if own := uint32(v.Uint("domain")); first[own].Seq == 0 {
		first[own] = core.GTID{Domain: own} // the server's domain counts even if it is still empty
	}
	for domain, last := range first {
		seq, logged := state[core.Origin{Domain: domain, Server: h.Writer}]
		first[domain], begun = core.GTID{Domain: domain, Server: h.Writer, Seq: seq}, begun && logged
		if !logged {
			first[domain] = core.GTID{Domain: domain, Server: h.Writer, Seq: afterGap(last.Seq, time.Now())}
		}
	}
	if !begun {
		stray := slices.DeleteFunc(core.Entries(state.Set().Minus(h.From.Set().State())), func(g core.GTID) bool { return g.Server == h.Writer })
		if len(stray) > 0 {
			notes = append(notes, fmt.Sprintf("a privileged account wrote %s during the in-place PITR: only a later full backup has those changes", core.JoinGTIDs(stray)))
		}
		if err := c.logFirst(ctx, h.From, first); err != nil {
			return nil, err
		}
	}
	// In a file of their own, the first transactions form a segment that its manifest fully describes.
	for _, statement := range []string{"SET SESSION sql_log_bin=0", "FLUSH BINARY LOGS", "SET GLOBAL gtid_slave_pos='" + first.String() + "'"} {
		if err := c.Exec(ctx, "record the new position", statement); err != nil {
			return nil, err
		}
	}
	asleep, err := c.wakeAsBefore(ctx, h.Events)
	if err != nil {
		return nil, err
	}
	return append(notes, asleep...), c.Exec(ctx, "drop the role "+rewindRole, "DROP ROLE "+rewindRole)
}

// logFirst begins an empty binary log at from, and logs a statement without effect under each GTID of first.
func (c *session) logFirst(ctx context.Context, from, first core.GTIDPos) error {
	if err := c.stopSource(ctx); err != nil { // the statements must not wait for a replica
		return err
	}
	statements := []string{"RESET MASTER", "SET GLOBAL gtid_binlog_state='" + from.String() + "'"}
	for _, g := range first {
		statements = append(statements, fmt.Sprintf("SET SESSION gtid_domain_id=%d, server_id=%d", g.Domain, g.Server),
			fmt.Sprint("SET SESSION gtid_seq_no=", g.Seq), "FLUSH /* zeroctl backup rewind */ USER_RESOURCES")
	}
	for _, statement := range statements {
		if err := c.Exec(ctx, "log the first GTID", statement); err != nil {
			return err
		}
	}
	return nil
}

// wakeAsBefore enables the events that were enabled. It disables those that were disabled or dropped, because the keepers would
// enable an event that only replication has disabled. The event may have caused the accident.
func (c *session) wakeAsBefore(ctx context.Context, before map[string]string) (notes []string, err error) {
	list, err := c.local.SleepingEvents(ctx, c.Session)
	if err != nil {
		return nil, err
	}
	var asleep []string
	for i, name := range core.EventNames(list) {
		var err error
		switch before[name] {
		case "ENABLED":
			err = c.AlterEvent(ctx, ctx.Err, list[i], "ENABLE")
		case "SLAVESIDE_DISABLED": // a replica's data does not tell whether the event ran
			asleep = append(asleep, name)
		default:
			err = c.AlterEvent(ctx, ctx.Err, list[i], "DISABLE")
		}
		if errors.Is(err, core.ErrEventsAsleep) {
			notes = append(notes, err.Error())
		} else if err != nil {
			return nil, err
		}
	}
	all, err := c.Query(ctx, "list events", "SELECT db, name FROM mysql.event ORDER BY db, name")
	if dropped := slices.DeleteFunc(core.EventNames(all), func(name string) bool { return before[name] != "" }); len(dropped) > 0 {
		notes = append(notes, "these events are back, and stay disabled until ALTER EVENT ... ENABLE: "+core.Listed(dropped))
	}
	if len(asleep) > 0 {
		notes = append(notes, "replication had disabled these events here, so check which should run: "+core.Listed(asleep))
	}
	return notes, err
}
