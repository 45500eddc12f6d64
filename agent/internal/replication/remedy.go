package replication

import (
	"errors"
	"slices"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Explain returns the cause of a failed change and its remedy, for an alarm that already names the change. It prefers a
// clone to a rebuild by hand.
func (f *Follower) Explain(err error) string {
	if f.CanClone && needsRebuild(err) {
		return because(err) + "; rebuild the server: zeroctl clone start " + f.Address + " --force"
	}
	return because(err) + Remedy(err)
}

// drifted are the applier's errors that show other tables than the source's: a missing or duplicate row, column or table.
var drifted = []uint{1032, 1062, 1054, 1060, 1146, 1050}

// Broken words the finding of a replica that failed to follow. It advises a rebuild if the replica's data differs,
// because skipping the transaction would only hide that.
func (f *Follower) Broken(text string, err error) api.Finding {
	broken := finding.ReplicationBroken.New("%s", text)
	if errors.Is(err, errSourceBehind) {
		return broken.Advise("Keep this server's data, which may be the only copy of those transactions, and follow the findings about the primary.")
	}
	if e, ok := errors.AsType[*mysql.ReplicationError](err); !ok || e.Thread != "sql" || !slices.Contains(drifted, e.Errno) {
		return broken
	}
	broken = broken.Advise("The server's tables differ from the primary's. Repair them with sql_log_bin=0, or rebuild the server. Do not skip the transaction.")
	if f.CanClone {
		broken = broken.With(finding.Zeroctl("clone", "start", f.Address, "--force"))
	}
	return broken
}

// because returns an error's cause.
func because(err error) string {
	detailed := errors.Is(err, mysql.ErrErrantData) || errors.Is(err, errUndecided)
	if errant, ok := errors.AsType[*mysql.ErrantError](err); ok && !detailed {
		return errant.Error()
	}
	return err.Error()
}

// Remedy returns advice for an operator on a persistent error.
func Remedy(err error) string {
	switch {
	case errors.Is(err, errUndecided):
		return "; the agent tries again"
	case needsRebuild(err):
		return "; stop this agent, rebuild the server from the primary, start the agent"
	case errors.Is(err, mysql.ErrUnresolved):
		return "; check DNS or /etc/hosts on this server's host"
	case errors.Is(err, mysql.ErrHostBlocked):
		return "; the source's agent lets this host in within seconds; by hand, SET GLOBAL max_connect_errors=4294967295 there"
	case errors.Is(err, mysql.ErrWaitingForAck):
		return "; its commits wait for replicas: fix the replicas, or kill the server"
	}
	return ""
}
