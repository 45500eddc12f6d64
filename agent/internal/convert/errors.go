package convert

import (
	"errors"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// databaseErrors maps database errors to wire codes; the first match wins. Busy, NotReady and OutcomeUnknown can be
// retried.
var databaseErrors = []struct {
	err  error
	code api.Code
}{
	{rolelock.ErrGaveWay, api.Busy},
	{lease.ErrNoLease, api.NotReady},
	{mysql.ErrUnknown, api.OutcomeUnknown},
	{mysql.ErrTLS, api.SetDatabase},
	{mysql.ErrUnreachable, api.MySQLUnreachable},
	{mysql.ErrFencedMeanwhile, api.Busy},
	{mysql.ErrPositionTimeout, api.PositionTimeout},
	{mysql.ErrWaitingForAck, api.WaitingForAck},
	{mysql.ErrFenceTimeout, api.FenceTimeout},
	{mysql.ErrPreparedXA, api.FenceFailed},
	{mysql.ErrEventsEnabled, api.FenceFailed},
	{mysql.ErrRelayNotDrained, api.NotDrained},
	{mysql.ErrStillReplica, api.StillReplica},
	{mysql.ErrNotReplica, api.NotReplica},
	{mysql.ErrErrant, api.BinlogInconsistent},
	{mysql.ErrPurged, api.BinlogInconsistent},
	{mysql.ErrErrantData, api.BinlogInconsistent},
	{mysql.ErrSourceUnreachable, api.NotReady},
	{mysql.ErrReplicationLogin, api.SetDatabase},
	{mysql.ErrSameServerID, api.SetDatabase},
	{mysql.ErrReplication, api.SetDatabase},
	{mysql.ErrUnsupported, api.SetDatabase},
	{mysql.ErrMultiSource, api.SetDatabase},
	{mysql.ErrNotGTID, api.SetDatabase},
	{mysql.ErrBinlogOff, api.SetDatabase},
	{mysql.ErrNotReceived, api.NotReady},
	{mysql.ErrBadLiteral, api.SetDatabase},
	{mysql.ErrBadGTID, api.DataRead},
	{gtid.ErrSyntax, api.DataRead},
	{gtid.ErrMixed, api.DataRead},
	{mysql.ErrNoProcess, api.MySQLUnreachable},
	{mysql.ErrCannotKill, api.FenceFailed},
	{mysql.ErrEventsAsleep, api.NotReady},
	{mysql.ErrHostBlocked, api.NotReady},
	{mysql.ErrNoErrants, api.NotReady},
	{mysql.ErrFiltered, api.TaskRefused},
	{mysql.ErrLogin, api.SetDatabase},
}

// Error gives an error of the database its code.
func Error(err error) error {
	if err == nil {
		return nil
	}
	for _, e := range databaseErrors {
		if errors.Is(err, e.err) {
			return &api.Error{Code: e.code, Msg: err.Error()}
		}
	}
	if code, _ := api.CodeOf(err); code != api.Common {
		return err
	}
	return &api.Error{Code: api.MySQLQuery, Msg: err.Error()}
}

// Abandoned refuses a request to the server at address, whose data belongs to a history that a rewind gave up (R31).
func Abandoned(code api.Code, address string) error {
	return api.Errorf(code, "%s has the history that an in-place PITR abandoned, and needs a clone", address)
}
