package mariadb

import (
	"context"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

var statements = core.Statements{
	Fence:         "SET GLOBAL read_only=1",
	NetTimeout:    "slave_net_timeout",
	StartReceiver: "START SLAVE IO_THREAD",
	StartApplier:  "START SLAVE SQL_THREAD",
	ResetSource:   "RESET SLAVE ALL",
	PrepareDump:   "SET @master_binlog_checksum=@@global.binlog_checksum, @mariadb_slave_capability=4, @rpl_semi_sync_slave=1",
	Commits:       commitsQuery,
	CommitWaits:   map[string]string{backupLock: core.WaitsForLock, "Waiting for someone to free space": core.WaitsForRoom},
	Appliers:      "SELECT TID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Slave_SQL','Slave_worker')",
	Lockers:       lockersQuery,
	Locks:         lockStatements,
	Backlog:       backlogStatements,
	Channel:       channelStatements,
	PreparedXA:    "XA RECOVER FORMAT='SQL'",
	History:       "@@global.gtid_binlog_state",
	RedoEnd:       "Innodb_lsn_current",
	SleepingEvents: `SELECT db, name, definer, character_set_client AS cs, collation_connection AS co
FROM mysql.event WHERE status='SLAVESIDE_DISABLED' ORDER BY db, name`,
}

// steps is MariaDB's core.Steps, which documents the methods.
type steps struct{ s *Server }

func (steps) Logged(ctx context.Context, c *core.Session) (string, error) {
	return c.Value(ctx, "read position", "SELECT @@global.gtid_binlog_pos")
}

func (steps) Applied(ctx context.Context, c *core.Session) (string, error) {
	return c.Value(ctx, "read position", "SELECT @@global.gtid_slave_pos")
}

func (t steps) AddPositions(ctx context.Context, c *core.Session, b *core.Binlog, r *core.Replication) (err error) {
	if r != nil && r.RelaySourceFile == noSourceFile {
		b.File, b.Position = "", 0
	}
	b.GTIDBinlogPos, b.GTIDBinlogState, b.GTIDSlavePos, err = t.s.wrap(c).gtids(ctx)
	return err
}

func (t steps) BinlogEnd(ctx context.Context, c *core.Session) (string, uint64, error) {
	return t.s.wrap(c).binlogPosition(ctx)
}

// MayRotate always permits, because BinlogEnd already waits behind stalled commits.
func (steps) MayRotate(context.Context, *core.Session) error { return nil }

func (steps) Fenced(ctx context.Context, c *core.Session) (bool, error) { return c.ReadOnly(ctx) }

func (t steps) ExecBounded(ctx context.Context, c *core.Session, bound time.Duration, what, statement string) error {
	return c.ExecWithin(context.WithoutCancel(ctx), bound+t.s.Cfg.StatementTimeout, what, limited(bound, statement))
}

func (t steps) BeforeFence(ctx context.Context, c *core.Session, res *core.FenceResult) (func() error, error) {
	w, err := t.s.beforeFence(ctx, t.s.wrap(c), res)
	return func() error { return t.s.sweep(ctx, t.s.wrap(c), w, false, &res.Killed) }, err
}

func (t steps) BeforeReopening(ctx context.Context, c *core.Session) error {
	return t.s.logApplied(ctx, t.s.wrap(c))
}

func (t steps) NoEvents(ctx context.Context, c *core.Session) (string, error) {
	return t.s.noEvents(ctx, t.s.wrap(c))
}

func (t steps) Blockers(ctx context.Context, c *core.Session) (string, error) {
	return t.s.wrap(c).blockers(ctx, t.s.Cfg.User)
}

func (t steps) StopReceiver(ctx context.Context, c *core.Session) error {
	return t.s.wrap(c).stopIO(ctx)
}

func (t steps) Received(ctx context.Context, c *core.Session) (core.Received, error) {
	return t.s.wrap(c).received(ctx)
}

func (steps) StopDrained(ctx context.Context, c *core.Session) error {
	return c.Exec(ctx, "stop slave", "STOP SLAVE")
}

func (t steps) StopApplier(ctx context.Context, c *core.Session) error {
	_, err := t.s.wrap(c).stopApplying(ctx)
	return err
}

func (t steps) ChangeSource(ctx context.Context, src core.Source) (string, error) {
	options, err := t.s.sourceOptions(t.s.Addressed(ctx, src))
	if err != nil {
		return "", err
	}
	return t.s.changeMaster(ctx, src, options, false)
}

func (t steps) Follow(ctx context.Context, c *core.Session, src core.Source, f *core.Following) error {
	return t.s.follow(ctx, t.s.wrap(c), src, f)
}

func (steps) ParsePosition(text string) (gtid.Set, error) {
	pos, err := core.ParseGTIDPos(text)
	return pos.Set(), err
}

func (steps) Await(ctx context.Context, c *core.Session, want gtid.Set, slice time.Duration) (bool, error) {
	v, err := c.Value(ctx, "wait for gtid", "SELECT MASTER_GTID_WAIT(?, ?)", want.String(), core.Seconds(slice))
	return v == "0", err
}

func (t steps) Reached(ctx context.Context, c *core.Session, r *core.Replication) error {
	return t.s.wrap(c).skipped(ctx, r)
}

func (t steps) Holders(ctx context.Context, c *core.Session, b core.Blockade) []core.Locker {
	return likely(b, t.s.reloaders(ctx, t.s.wrap(c), b))
}

func (steps) Status(ctx context.Context, c *core.Session, what string, names ...string) (core.Record, error) {
	return c.Settings(ctx, what, "SHOW GLOBAL STATUS WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
}

func (steps) SetSource(ctx context.Context, c *core.Session, what string, on bool) error {
	if on {
		return c.Exec(ctx, what, semiSyncSourceOn)
	}
	return c.Exec(ctx, what, semiSyncSourceOff)
}

func (t steps) StopSource(ctx context.Context, c *core.Session) error {
	return t.s.wrap(c).stopSource(ctx)
}

func (steps) SetReplica(ctx context.Context, c *core.Session, on bool) error {
	return c.Exec(ctx, "set semi-sync replica", replicaStatement(on))
}

func (steps) LoggedBefore(ctx context.Context, source *core.Session, r *core.Replication) (gtid.Set, error) {
	pos, err := (&session{Session: source}).gtidAt(ctx, r)
	return pos.Set(), err
}
