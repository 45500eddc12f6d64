package mysql

import "github.com/zerokeeper/zero/agent/internal/database/core"

// The types live in internal/core, where their fields and methods are documented.

// Refusal is why a new login failed, although the server runs.
type Refusal = core.Refusal

// Access is what a new login found. Open sessions cannot tell, because they keep revoked privileges and outlive a password.
type Access = core.Access

// Acknowledged is what AcknowledgeReceived found and did.
type Acknowledged = core.Acknowledged

// Turn takes the agent's role lock, which an acknowledgement needs, or fails without waiting. The returned context ends
// when another operation wants the role lock.
type Turn = core.Turn

// Activity holds counters of a server's work since its start.
type Activity = core.Activity

// Role selects the side of replication that Binlog or Preflight examines.
type Role = core.Role

// Binlog is a position. For RoleMaster it is the end of the server's binary log. For RoleSlave it is the executed
// position in the source's binary log. Decide by the GTIDs: a replica advances File and Position a moment later.
type Binlog = core.Binlog

// BinlogFiles lists, rotates and purges binary logs. These statements hang behind stalled commits, so only one is in
// flight. A statement that timed out may still take effect.
type BinlogFiles = core.BinlogFiles

// CommittedEnd is the end of the last committed transaction in the binary log.
type CommittedEnd = core.CommittedEnd

// PluginStatus is MySQL's record of its last clone. The record survives a restart.
type PluginStatus = core.PluginStatus

// Commit is a commit in flight.
type Commit = core.Commit

// Commits is a snapshot of the commits in flight. Two snapshots reveal a stall.
type Commits = core.Commits

// Config says which server this is and how to log in to it. The zero value is
// not usable: Address, User and Password are needed.
type Config = core.Config

// Login holds the credentials for a server that Discover examines.
type Login = core.Login

// Member is a server that Discover found.
type Member = core.Member

// Topology is a primary and its replicas, by address.
type Topology = core.Topology

// DiscoverOptions configures Discover.
type DiscoverOptions = core.DiscoverOptions

// PositionTimeoutError says how far the server was when time ran out.
type PositionTimeoutError = core.PositionTimeoutError

// RelayNotDrainedError holds the received and the applied position.
type RelayNotDrainedError = core.RelayNotDrainedError

// ErrantError lists the transactions that the source lacks. Each GTID is the last errant transaction of its origin.
type ErrantError = core.ErrantError

// ReplicationError is an error of a replica's thread.
type ReplicationError = core.ReplicationError

// FenceOptions bounds a planned fence.
type FenceOptions = core.FenceOptions

// FenceResult describes a fence. After an error it shows how far the fence got.
type FenceResult = core.FenceResult

// Flavor is the family of a database server.
type Flavor = core.Flavor

// Version is a server's version.
type Version = core.Version

// Source is the server to follow.
type Source = core.Source

// Following is the result of Follow.
type Following = core.Following

// GTID is one MariaDB global transaction id, domain-server-sequence. It converts to and from [gtid.ID].
type GTID = core.GTID

// GTIDPos is a position, as in gtid_slave_pos: the last transaction of each domain.
type GTIDPos = core.GTIDPos

// Origin is where transactions come from: each origin's sequence numbers rise.
type Origin = core.Origin

// GTIDState is a state, as in gtid_binlog_state: the last sequence number of
// every origin. A position hides an errant transaction, a state does not.
type GTIDState = core.GTIDState

// Layout says where and how a server stores its data. All paths are absolute.
type Layout = core.Layout

// Contents is what a server holds at one moment.
type Contents = core.Contents

// Load is the load of the database's host.
type Load = core.Load

// Process is the server's process. Gone is closed when it has ended.
type Process = core.Process

// Readiness is what decides whether a server could take over, or follow a new primary.
type Readiness = core.Readiness

// Hazard is a danger to a failover that no running variable shows.
type Hazard = core.Hazard

// Replication is a replica's status. Positions are byte offsets in files.
type Replication = core.Replication

// Killed is a session that was killed, for the record.
type Killed = core.Killed

// State is a snapshot of the server's settings and status.
type State = core.State

// SemiSync is the server's part in semi-synchronous replication.
type SemiSync = core.SemiSync

// SystemZone is the time zone of a server's process, which time_zone=SYSTEM selects. The server tells only an abbreviation,
// so the offsets are measured.
type SystemZone = core.SystemZone

// Threads says which replication threads are stopped or have an error. A server without a source has none.
type Threads = core.Threads

// ReplicationTLS is the TLS of a replica's connection to its source. The database server reads the files. The agent
// reads them too, for its own logins with the replication account.
type ReplicationTLS = core.ReplicationTLS

// Reader is a session that reads the binary log.
type Reader = core.Reader

// Readers are a source's replication sessions. MariaDB counts the acknowledging sessions, but does not say which they are.
type Readers = core.Readers

// CatchUpRequest names what CatchUp fetches, and from where.
type CatchUpRequest = core.CatchUpRequest

// DataSettings are the settings of a server that shape its data. They hold no secret.
type DataSettings = core.DataSettings

// Provenance is what a restore must know about the server of a backup.
type Provenance = core.Provenance

// InitParams says what InitSQL prepares a server for.
type InitParams = core.InitParams

// Finding is one rule with its input and verdict.
type Finding = core.Finding

// PreflightOptions holds the server's role in the switch and the values to check against.
type PreflightOptions = core.PreflightOptions

// Promoted is the result of Promote.
type Promoted = core.Promoted

// Permit is a lease that allows a server to be writable (R14).
type Permit = core.Permit

// Received holds a replica's received and applied positions.
type Received = core.Received

// NewHistory describes the history that begins on restored data.
type NewHistory = core.NewHistory

// TemporaryTables describes the temporary tables that replicate as statements. No copy of a server has such a table, so
// the statements that use it afterwards fail on the copy.
type TemporaryTables = core.TemporaryTables

// Sets holds a server's transactions. State.Sets returns it.
type Sets = core.Sets
