package reconcile

import (
	"errors"

	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// replicaState is how a server's replication stands towards the group's primary.
type replicaState int

const (
	// The source is the primary's address.
	replicates              replicaState = iota // no error; the I/O thread may still be Connecting, and a person may have stopped the SQL thread
	retriesWithError                            // both run, and the receiver tries again by itself
	retriesWithStaleOptions                     // as before, but its stored password is refused, or it tries too rarely
	stoppedOrRefused                            // a thread has stopped, or the primary refuses the position
	reachesWrongServer                          // another server_id answers at that address (R24)
	dropsTransactions                           // it acknowledges them and ignores them (R27)
	wouldDropTransactions                       // the same, with a stopped receiver

	// It has another source, or none.
	hasFormerSource    // a former primary, or the source that a switch has given it
	hasSourceSetByHand // before the group's first switch; perhaps the primary under another name
	hasStandbyChannel  // it also replicates from a standby's source; Follow drops that channel
	lostItsSource      // such as a former primary
	needsSetup         // no source, and no sign of the group's data or no switch yet
)

func replicaStateOf(m rolestate.Memory, grant api.Grant, s mysql.State) replicaState {
	r := s.Replication
	firstPrimary := grant.Committed == 0 && !grant.PrimaryMoved // no other source can be one that zero has set
	lostInCrash := m.Host.Crashed && m.Acks                     // R36: a power cut can empty master.info
	switch {
	case r == nil && hadGroupData(m, s) && (grant.Committed != 0 || lostInCrash):
		return lostItsSource
	case r == nil:
		return needsSetup
	case s.Channel != nil:
		return hasStandbyChannel
	case r.Source() == grant.Primary.Address:
		return stateTowardsPrimary(grant, s)
	case firstPrimary && r.Source() != m.Detour && !m.IsParked(r):
		return hasSourceSetByHand
	}
	return hasFormerSource
}

func stateTowardsPrimary(grant api.Grant, s mysql.State) replicaState {
	r := s.Replication
	ignores := grant.Apart == "" && replication.IgnoresSource(s) != ""
	switch err := r.Err(); {
	case ignores && r.ReceiverRuns():
		return dropsTransactions
	case ignores:
		return wouldDropTransactions
	case r.Receiving() && replication.OtherSource(r, grant.Primary):
		return reachesWrongServer
	case !r.ReceiverRuns() || !r.Applying() && !r.StoppedByHand || positionRefused(r):
		return stoppedOrRefused
	case errors.Is(err, mysql.ErrReplicationLogin), errors.Is(err, mysql.ErrSourceUnreachable) && r.ConnectRetry > 1:
		return retriesWithStaleOptions
	case err != nil:
		return retriesWithError
	}
	return replicates
}

// positionRefused reports an error that ends replication. The server shows it a moment before the thread has stopped. Only
// Follow can tell whether this server needs a rebuild, or has the only copy of what the primary has lost (R29).
func positionRefused(r *mysql.Replication) bool {
	return errors.Is(r.Err(), mysql.ErrErrant) || errors.Is(r.Err(), mysql.ErrPurged)
}
