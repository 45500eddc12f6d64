package mysql

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// State is a snapshot of the server's settings and status.
type State struct {
	Address   string  `json:"address"`
	Reachable bool    `json:"reachable"`
	Flavor    Flavor  `json:"flavor,omitempty"`
	Version   string  `json:"version,omitempty"` // as the server writes it
	Parsed    Version `json:"-"`

	ServerID uint32 `json:"serverId"`
	// ServerUID is @@server_uid, if the server has it: a hash of the MAC address and the port. Containers share it and a
	// new network card changes it, so compare Identity instead.
	ServerUID string `json:"serverUid,omitempty"`
	// Identity is the server_id in decimal, which Preflight proves unique in a group. Orders must match both Identity and
	// the address (R24).
	Identity string `json:"identity,omitempty"`
	DataDir  string `json:"dataDir,omitempty"`

	ReadOnly        bool   `json:"readOnly"`
	LogBin          bool   `json:"logBin"`
	LogSlaveUpdates bool   `json:"logSlaveUpdates"`
	SyncBinlog      uint64 `json:"syncBinlog"`
	GTIDStrict      bool   `json:"gtidStrict"`
	EventScheduler  string `json:"eventScheduler,omitempty"` // ON, OFF or DISABLED

	GTIDBinlogPos   string `json:"gtidBinlogPos"`
	GTIDBinlogState string `json:"gtidBinlogState"`
	GTIDSlavePos    string `json:"gtidSlavePos"`
	GTIDCurrentPos  string `json:"gtidCurrentPos"`

	BinlogFile     string `json:"binlogFile,omitempty"`
	BinlogPosition uint64 `json:"binlogPosition,omitempty"` // bytes

	SemiSync    SemiSync     `json:"semiSync"`
	Replication *Replication `json:"replication,omitempty"` // nil: the server has no source
	// NamedConnections counts replication connections besides the default one,
	// which zero does not support.
	NamedConnections int `json:"namedConnections,omitempty"`

	GTIDDomain uint32 `json:"gtidDomain"` // of the server's own writes

	Commits *Commits `json:"-"` // in flight; nil: not checked

	Connections uint64 `json:"connections"` // open now
	Uptime      uint64 `json:"uptime"`      // seconds
	// Started is when the server's process started, in unix seconds. It tells one process from the next.
	Started int64 `json:"started,omitempty"`
	// Sequence numbers of InnoDB's redo log: its end, and the part that is on disk.
	RedoCurrent uint64 `json:"-"`
	RedoFlushed uint64 `json:"-"`
	RedoPolicy  string `json:"-"` // innodb_flush_log_at_trx_commit
	Kills       uint64 `json:"-"` // KILL statements since the start
}

// SemiSync is the server's part in semi-synchronous replication.
type SemiSync struct {
	SourceEnabled bool   `json:"sourceEnabled"`
	SourceActive  bool   `json:"sourceActive"` // commits do wait
	WaitPoint     string `json:"waitPoint,omitempty"`
	TimeoutMS     uint64 `json:"timeoutMs"`
	WaitNoReplica bool   `json:"waitNoReplica"` // wait even if no replica is there
	Clients       uint64 `json:"clients"`       // replicas that acknowledge
	WaitSessions  uint64 `json:"waitSessions"`  // sessions that wait now
	Acknowledged  uint64 `json:"acknowledged"`  // commits, since the server's start
	// Unacknowledged counts the commits that were confirmed without an acknowledgement.
	Unacknowledged uint64 `json:"-"`

	ReplicaEnabled bool `json:"replicaEnabled"`
	ReplicaActive  bool `json:"replicaActive"`
}

// Executed merges gtid_binlog_state and gtid_slave_pos into all transactions that the server has. A clone's binary log
// starts empty, so both are needed.
func (s State) Executed() (GTIDState, error) {
	return executed(s.GTIDBinlogState, s.GTIDSlavePos)
}

func executed(binlogState, slavePos string) (GTIDState, error) {
	st, err := ParseGTIDState(binlogState)
	if err != nil {
		return nil, fmt.Errorf("gtid_binlog_state: %w", err)
	}
	pos, err := ParseGTIDState(slavePos)
	if err != nil {
		return nil, fmt.Errorf("gtid_slave_pos: %w", err)
	}
	return st.Merge(pos), nil
}

const variablesQuery = `SHOW GLOBAL VARIABLES WHERE Variable_name IN (
'version','server_id','server_uid','datadir','read_only','log_bin','log_slave_updates','sync_binlog','innodb_flush_log_at_trx_commit',
'gtid_strict_mode','gtid_domain_id','gtid_binlog_pos','gtid_binlog_state','gtid_slave_pos','gtid_current_pos','event_scheduler',
'rpl_semi_sync_master_enabled','rpl_semi_sync_master_wait_point','rpl_semi_sync_master_timeout',
'rpl_semi_sync_master_wait_no_slave','rpl_semi_sync_slave_enabled')`

// statusQuery reads the clock with the uptime. Both count to the statement's start, so their difference is exact.
const statusQuery = `SELECT LOWER(VARIABLE_NAME) AS Variable_name, VARIABLE_VALUE AS Value FROM information_schema.GLOBAL_STATUS
WHERE VARIABLE_NAME IN ('Threads_connected','Uptime','Rpl_semi_sync_master_status','Rpl_semi_sync_master_clients',
'Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx','Rpl_semi_sync_slave_status',
'Innodb_lsn_current','Innodb_lsn_flushed','Com_kill','Rpl_semi_sync_master_no_tx')
UNION ALL SELECT 'now', UNIX_TIMESTAMP()`

// State reads the state in four round trips, plus one while the binary log does not advance. For an unreachable server
// Reachable is false, and the error says why.
func (s *Server) State(ctx context.Context) (State, error) {
	st, err := ask(ctx, s, s.stateOf, func(ctx context.Context, c *session) (State, error) {
		st, err := c.state(ctx)
		if err != nil {
			return st, err
		}
		if err := s.commits(ctx, c, &st); err != nil { // the rest is known
			st.Commits = nil
			s.log.Debug("cannot see whether commits stand still", "error", err)
		}
		return st, nil
	})
	st.Address = s.cfg.Address
	if err == nil {
		err = s.KeepReady(ctx)
	}
	if err != nil {
		return st, fmt.Errorf("state of %s: %w", s.cfg.Address, err)
	}
	s.position(ctx, &st)
	return st, nil
}

// positionTimeout bounds SHOW MASTER STATUS, which blocks behind stalled commits.
const positionTimeout = 200 * time.Millisecond

// position adds the binary log's file and position if they are readable now. A server with stalled commits is still
// alive, and comparisons need only GTIDs.
func (s *Server) position(ctx context.Context, st *State) {
	if st.SemiSync.WaitSessions > 0 || s.binlogEnd.hangs() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, positionTimeout)
	defer cancel()
	end, err := ask(ctx, s, s.binlogEnd, func(ctx context.Context, c *session) (b Binlog, err error) {
		b.File, b.Position, err = c.binlogPosition(ctx)
		return b, err
	})
	if err == nil {
		st.BinlogFile, st.BinlogPosition = end.File, end.Position
	}
}

func (c *session) state(ctx context.Context) (State, error) {
	var st State
	v, err := c.settings(ctx, "read variables", variablesQuery)
	if err != nil {
		return st, err
	}
	st.Reachable = true
	st.Version = v["version"]
	if st.Parsed, err = ParseVersion(st.Version); err != nil {
		return st, err
	}
	st.Flavor = st.Parsed.Flavor
	if err := st.Parsed.Supported(); err != nil {
		return st, err
	}
	st.fill(v)
	status, err := c.settings(ctx, "read status", statusQuery)
	if err != nil {
		return st, err
	}
	st.Connections, st.Uptime = status.uint("threads_connected"), status.uint("uptime")
	st.Started = int64(status.uint("now") - st.Uptime)
	st.RedoCurrent, st.RedoFlushed = status.uint("innodb_lsn_current"), status.uint("innodb_lsn_flushed")
	st.SemiSync.Unacknowledged = status.uint("rpl_semi_sync_master_no_tx")
	st.Kills = status.uint("com_kill")
	st.SemiSync.SourceActive = status.on("rpl_semi_sync_master_status")
	st.SemiSync.Clients = status.uint("rpl_semi_sync_master_clients")
	st.SemiSync.WaitSessions = status.uint("rpl_semi_sync_master_wait_sessions")
	st.SemiSync.Acknowledged = status.uint("rpl_semi_sync_master_yes_tx")
	st.SemiSync.ReplicaActive = status.on("rpl_semi_sync_slave_status")

	st.Replication, st.NamedConnections, err = c.replication(ctx)
	return st, err
}

func (st *State) fill(v record) {
	st.ServerID, st.GTIDDomain = uint32(v.uint("server_id")), uint32(v.uint("gtid_domain_id"))
	st.Identity = strconv.FormatUint(uint64(st.ServerID), 10)
	st.ServerUID, st.DataDir = v["server_uid"], v["datadir"]
	st.ReadOnly, st.LogBin, st.LogSlaveUpdates = v.on("read_only"), v.on("log_bin"), v.on("log_slave_updates")
	st.SyncBinlog, st.RedoPolicy = v.uint("sync_binlog"), v["innodb_flush_log_at_trx_commit"]
	st.GTIDStrict, st.EventScheduler = v.on("gtid_strict_mode"), v["event_scheduler"]
	st.GTIDBinlogPos, st.GTIDBinlogState = v["gtid_binlog_pos"], v["gtid_binlog_state"]
	st.GTIDSlavePos, st.GTIDCurrentPos = v["gtid_slave_pos"], v["gtid_current_pos"]
	st.SemiSync = SemiSync{
		SourceEnabled:  v.on("rpl_semi_sync_master_enabled"),
		WaitPoint:      v["rpl_semi_sync_master_wait_point"],
		TimeoutMS:      v.uint("rpl_semi_sync_master_timeout"),
		WaitNoReplica:  v.on("rpl_semi_sync_master_wait_no_slave"),
		ReplicaEnabled: v.on("rpl_semi_sync_slave_enabled"),
	}
}

// settings reads an answer of SHOW VARIABLES or SHOW STATUS as one record.
func (c *session) settings(ctx context.Context, what, query string) (record, error) {
	list, err := c.query(ctx, what, query)
	if err != nil {
		return nil, err
	}
	all := make(record, len(list))
	for _, r := range list {
		all[r["Variable_name"]] = r["Value"]
	}
	return all, nil
}

func (c *session) readOnly(ctx context.Context) (bool, error) {
	v, err := c.value(ctx, "read read_only", "SELECT @@global.read_only")
	return v == "1", err
}
