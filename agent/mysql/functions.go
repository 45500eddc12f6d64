package mysql

import (
	"context"
	"syscall"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// RefusalOf classifies an error of TryAgent, TryBackup or TrySource.
func RefusalOf(err error) Refusal { return core.RefusalOf(err) }

// Discover finds the replicas of the primary at address, examines each server and reports the problems. An error means
// that the primary could not be examined. The login needs the grants of the agent's account or the import account
// (InitSQL).
func Discover(ctx context.Context, address string, o DiscoverOptions) (Topology, error) {
	return core.Discover(ctx, address, o, database.Dialects)
}

// Answered reports whether the server refused a statement or a login, which proves that the server is not hung. The end
// of a session, as in a shutdown, is no refusal.
func Answered(err error) bool { return core.Answered(err) }

// ParseVersion reads @@version, such as 10.11.19-MariaDB-log or 8.0.36.
func ParseVersion(s string) (Version, error) { return core.ParseVersion(s) }

// ParseGTID parses one domain-server-sequence.
func ParseGTID(s string) (GTID, error) { return core.ParseGTID(s) }

// ParseGTIDPos parses a position. Two entries of one domain are refused.
func ParseGTIDPos(s string) (GTIDPos, error) { return core.ParseGTIDPos(s) }

// PosOf returns the last transaction of each domain of a set. It fails with ErrBadGTID for an unknown set or one of MySQL.
func PosOf(set gtid.Set) (GTIDPos, error) { return core.PosOf(set) }

// ParseGTIDState parses a state. Two entries of one origin are refused.
func ParseGTIDState(s string) (GTIDState, error) { return core.ParseGTIDState(s) }

// StateOf returns the last sequence number of each origin of a set. It fails with ErrBadGTID for an unknown set or one of MySQL.
func StateOf(set gtid.Set) (GTIDState, error) { return core.StateOf(set) }

// Errant lists, for each origin, the last transaction that candidate has and source lacks. Read the candidate's state
// first. Otherwise a transaction that arrives between the readings counts as errant.
func Errant(candidate, source GTIDState) []GTID { return core.Errant(candidate, source) }

// Runs reports whether a server's process works in dataDir. A server that starts or stops counts too.
func Runs(dataDir string) bool { return core.Runs(dataDir) }

// Signal sends a signal to the server that works in dataDir, if one does.
func Signal(dataDir string, sig syscall.Signal) error { return core.Signal(dataDir, sig) }

// Plain shortens a connection error for an operator, to the fault of TLS, the server's message or the unresolved name.
func Plain(err error) string { return core.Plain(err) }

// Forgotten lists the transactions missing from a candidate's state although later transactions of the domain are
// present. Such a candidate is a clone without history, and its replicas would seem errant.
func Forgotten(candidate, source GTIDState) []GTID { return core.Forgotten(candidate, source) }

// ProcessIn returns the id of the server's process that works in dataDir, or 0.
func ProcessIn(dataDir string) int { return core.FindProcess(dataDir) }
