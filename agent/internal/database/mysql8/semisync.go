package mysql8

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Each semi-sync plugin exists under two names, and a server shows only the variables of the one that it has loaded.
// This file writes the current names.
var currently = strings.NewReplacer("master", "source", "slave", "replica").Replace

var errNoPlugin = fmt.Errorf("%w: a semi-sync plugin is not loaded: run the SQL of `zeroagent init --flavor mysql --print-sql` again", core.ErrReplication)

// plugins is the state of both plugins. source and replica spell a statement for the loaded plugin, and are nil without it.
type plugins struct {
	core.SemiSync
	source, replica func(string) string
}

// semiSyncStatus reads status variables under both their names.
func semiSyncStatus(ctx context.Context, c *core.Session, what string, names ...string) (core.Record, error) {
	list := "'" + strings.Join(names, "','") + "'"
	return c.Settings(ctx, what, "SHOW GLOBAL STATUS WHERE Variable_name IN ("+currently(list)+","+formerName(list)+")")
}

func (steps) Status(ctx context.Context, c *core.Session, what string, names ...string) (core.Record, error) {
	found, err := semiSyncStatus(ctx, c, what, names...)
	return respelled(found, formerName), err
}

func respelled(r core.Record, spell func(string) string) core.Record {
	out := make(core.Record, len(r))
	for name, value := range r {
		out[spell(name)] = value
	}
	return out
}

func readPlugins(ctx context.Context, c *core.Session) (p plugins, err error) {
	const source, replica = "Rpl_semi_sync_source_", "Rpl_semi_sync_replica_"
	status, err := semiSyncStatus(ctx, c, "read semi-sync status",
		source+"status", source+"clients", source+"wait_sessions", source+"yes_tx", source+"no_tx", source+"no_times", replica+"status")
	if err != nil {
		return p, err
	}
	for _, spell := range []func(string) string{currently, formerName} {
		if _, loaded := status[spell(source+"status")]; loaded {
			p.source = spell
		}
		if _, loaded := status[spell(replica+"status")]; loaded {
			p.replica = spell
		}
	}
	query := "SELECT 1"
	if p.source != nil {
		query += p.source(", @@global.rpl_semi_sync_source_enabled AS waits, @@global.rpl_semi_sync_source_wait_point AS point, " +
			"@@global.rpl_semi_sync_source_timeout AS timeout, @@global.rpl_semi_sync_source_wait_no_replica AS alone")
	}
	if p.replica != nil {
		query += p.replica(", @@global.rpl_semi_sync_replica_enabled AS acknowledges")
	}
	v, err := c.One(ctx, "read semi-sync settings", query)
	status = respelled(status, currently)
	p.SemiSync = core.SemiSync{
		SourceEnabled: v.On("waits"), WaitPoint: v["point"], TimeoutMS: v.Uint("timeout"), WaitNoReplica: v.On("alone"),
		SourceActive: status.On(source + "status"), Clients: status.Uint(source + "clients"),
		WaitSessions: status.Uint(source + "wait_sessions"), // counts groups of commits (H2)
		Acknowledged: status.Uint(source + "yes_tx"), Unacknowledged: status.Uint(source + "no_tx"), SwitchOffs: status.Uint(source + "no_times"),
		ReplicaEnabled: v.On("acknowledges"), ReplicaActive: status.On(replica + "status"),
	}
	return p, err
}

const (
	sourceOn = "SET GLOBAL rpl_semi_sync_source_wait_point='AFTER_SYNC', GLOBAL rpl_semi_sync_source_timeout=" + core.AckTimeoutMS +
		", GLOBAL rpl_semi_sync_source_wait_no_replica=1, GLOBAL rpl_semi_sync_source_wait_for_replica_count=1, GLOBAL rpl_semi_sync_source_enabled=1"
	sourceOff      = "SET GLOBAL rpl_semi_sync_source_enabled=0"
	replicaEnabled = "GLOBAL rpl_semi_sync_replica_enabled="
)

// SetSource trusts the status variable. A source that has timed out stays enabled, and only waits again after off and on (L9).
func (t steps) SetSource(ctx context.Context, c *core.Session, what string, on bool) error {
	p, err := readPlugins(ctx, c)
	if err != nil {
		return err
	}
	if p.SourceEnabled && (!on || !p.SourceActive) {
		err = t.disableSource(ctx, c, what, p)
	}
	if err != nil || !on {
		return err
	}
	if p.source == nil {
		return errNoPlugin
	}
	statement := p.source(sourceOn)
	if p.replica != nil {
		statement += ", " + p.replica(replicaEnabled) + "0"
	}
	if err := c.Exec(ctx, what, statement); err != nil {
		return err
	}
	if p, err = readPlugins(ctx, c); err == nil && !p.SourceActive {
		err = fmt.Errorf("%s: the source is enabled, and its status is OFF: see the server's error log", what)
	}
	return err
}

func (t steps) StopSource(ctx context.Context, c *core.Session) error {
	p, err := readPlugins(ctx, c)
	if err != nil || !p.SourceEnabled {
		return err
	}
	if err := noClientWaits(ctx, c); err != nil {
		return err
	}
	return t.disableSource(ctx, c, "turn semi-sync source off", p)
}

// noClientWaits returns ErrWaitingForAck if turning the source off would confirm a client's commit (R22).
func noClientWaits(ctx context.Context, c *core.Session) error {
	now, err := c.Clients(ctx, core.ClientsQuery)
	if err != nil {
		return err
	}
	return clientWaits(now)
}

// clientWaits is core.WaitingForAck, and also sees a client's commit in a group that the applier leads.
func clientWaits(sessions []core.Client) error {
	if err := core.WaitingForAck(sessions); err != nil || !slices.ContainsFunc(sessions, core.Client.WaitsForAck) {
		return err
	}
	for _, p := range sessions {
		if p.State == committing && !p.Internal() {
			return fmt.Errorf("%w: session %d of %s from %s", core.ErrWaitingForAck, p.ID, p.User, p.Host)
		}
	}
	return nil
}

func (s *Server) disableSource(ctx context.Context, c *core.Session, what string, p plugins) error {
	w, err := ackReader(ctx, c)
	if err != nil {
		return err
	}
	return s.ExecWaking(ctx, c, what, p.source(sourceOff), w)
}

// ackReader finds the thread that reads acknowledgements, which sleeps a second at a time once a replica has connected.
// Turning the source off waits for that thread. Meanwhile the server accepts no login, so the thread is looked up first.
func ackReader(ctx context.Context, c *core.Session) (core.Waking, error) {
	threads, err := c.Query(ctx, "look for the thread that reads acknowledgements", threadsWhere+"NAME = 'thread/semisync/Ack_receiver'")
	const pause = 2 * time.Millisecond
	return core.Waking{Signal: wakeSignal, After: pause, Every: pause, Threads: func(context.Context) ([]core.Record, error) { return threads, nil }}, err
}

// SetReplica restarts a receiver that is between two connections. The server would go on expecting semi-sync packets.
func (t steps) SetReplica(ctx context.Context, c *core.Session, on bool) error {
	p, err := readPlugins(ctx, c)
	switch {
	case err != nil, p.ReplicaEnabled == on:
		return err
	case p.replica == nil:
		return errNoPlugin
	}
	if err := c.Exec(ctx, "set semi-sync replica", "SET "+p.replica(replicaEnabled)+core.Bit(on)); err != nil || on || !p.ReplicaActive {
		return err
	}
	r, err := c.SingleSource(ctx)
	if err != nil || r == nil || r.Receiving() || !r.ReceiverRuns() {
		return err
	}
	if err := t.StopReceiver(ctx, c); err != nil {
		return err
	}
	return c.Exec(ctx, "start the receiver", startReceiver)
}

// LoggedBefore returns everything that the source has logged, because MySQL cannot translate a position into GTIDs (H3).
// Commits wait, so the log stands still and a connected replica gets all of it.
func (steps) LoggedBefore(ctx context.Context, source *core.Session, r *core.Replication) (gtid.Set, error) {
	h, err := readHistory(ctx, source)
	if err == nil && h.uuid != r.SourceUUID { // R24
		err = fmt.Errorf("%w: at %s is server %s, not %s", core.ErrNotReceived, r.Source(), h.uuid, r.SourceUUID)
	}
	return h.logged(nil), err
}
