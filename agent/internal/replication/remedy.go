package replication

import (
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
)

// Explain returns the cause of a failed change and its remedy, for an alarm that already names the change. It prefers a
// clone to a rebuild by hand.
func (f *Follower) Explain(err error) string {
	if f.CanClone && needsRebuild(err) {
		return because(err) + "; rebuild the server: zeroctl clone start " + f.Address + " --force"
	}
	return because(err) + Remedy(err)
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
