package exit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

// Exit codes of zeroctl. They are stable: scripts depend on them.
const (
	OK          = 0
	Failed      = 1
	Unreachable = 2
	BadInput    = 3
	Refused     = 4
	Unhealthy   = 5
	Usage       = 64
)

// Meanings is the one table of exit codes, shown by "zeroctl help exit-codes".
var Meanings = []struct {
	Code  int
	Name  string
	Means string
}{
	{OK, "ok", "the command succeeded"},
	{Failed, "failed", "the operation failed, or its outcome is unknown; the message says which"},
	{Unreachable, "unreachable", "no keeper could be reached, or the keepers have no leader"},
	{BadInput, "bad input", "a file, a name or a value is wrong; nothing was changed"},
	{Refused, "refused", "a rule of the keepers refused the request; nothing was changed"},
	{Unhealthy, "unhealthy", "the command got an answer, and the answer reports a problem"},
	{Usage, "usage", "the command line or a setting of zeroctl is wrong"},
}

// apiExit maps every api code to an exit code. A test checks that none is missing.
var apiExit = map[api.Code]int{
	api.OK: OK,

	api.NetConnect: Failed, api.DataRead: Failed, api.Common: Failed,
	api.UnknownRequest: Failed, api.Deadline: Failed, api.Cancelled: Failed,
	api.DrainTimeout: Failed, api.DrainStalled: Failed, api.LockSession: Failed, api.LockGet: Failed,
	api.StoreGet: Failed, api.StorePut: Failed, api.VoteFetchFailed: Failed,
	api.LoadFetchFailed: Failed, api.MySQLQuery: Failed, api.StoreOperation: Failed,
	api.SetDatabase: Failed, api.Unlock: Failed, api.OutcomeUnknown: Failed,
	api.Compacted: Failed, api.SwitchAborted: Failed, api.FenceFailed: Failed,
	api.ProxyNotStopped: Failed, api.SessionGone: Failed, api.MySQLUnreachable: Failed,
	api.PositionTimeout: Failed, api.FenceTimeout: Failed, api.WaitingForAck: Failed,

	api.StoreConnect: Unreachable, api.NotLeader: Unreachable,
	api.NoLeader: Unreachable, api.NotReady: Unreachable,

	api.ParameterNil: BadInput, api.BadYAML: BadInput, api.ConfigCheck: BadInput,
	api.BadRequest: BadInput, api.TooLarge: BadInput, api.NoSuchGroup: BadInput,
	api.KeyMissing: BadInput,

	api.ClusterStatus: Refused, api.Unauthenticated: Refused, api.Forbidden: Refused,
	api.Busy: Refused, api.RateLimited: Refused, api.NotWritable: Refused,
	api.NothingToUndo: Refused, api.IdentityMismatch: Refused, api.SwitchInProgress: Refused,
	api.LoadHigh: Refused, api.TooFewVotes: Refused, api.TooFrequent: Refused,
	api.BinlogInconsistent: Refused, api.InvalidSwitch: Refused, api.StaleGeneration: Refused,
	api.LastProxy: Refused, api.ForeignCluster: Refused, api.PreflightFailed: Refused,
	api.NoPromise: Refused, api.PromiseAlive: Refused, api.NoFailsafe: Refused,
	api.NotPrepared: Refused, api.NotReplica: Refused, api.NotDrained: Refused,
	api.StillReplica: Refused, api.ServerDead: Refused, api.StillApplying: Failed, api.Conflict: Refused, api.DiskLow: Refused,
	api.GroupFrozen: Refused, api.NotFrozen: Refused,
	api.MayLoseWrites: Refused, api.NoCandidate: Refused, api.PrimaryAlive: Refused,
	api.Maintenance: Refused, api.Braked: Refused, api.AckPending: Refused, api.HookVeto: Refused,
	api.NotRecorded: Refused, api.UpgradeFirst: Refused,
	api.TaskRefused: Refused, api.TaskInProgress: Refused, api.NotEmpty: Refused,
	api.ForeignIdentity: Refused, api.Revoked: Refused, api.IdentityExpired: Refused,
	api.PlainRefused: Refused, api.BadJoinToken: Refused,
}

// For returns the exit code for the code of an answer. It is OK for a code that this zeroctl does not know.
func For(code api.Code) int { return apiExit[code] }

// ErrUnreachable means that no keeper is reachable.
var ErrUnreachable = transport.ErrNoKeeper

// Error is an error with its exit code.
type Error struct {
	Code int
	API  api.Code // for "error" in JSON; 0 derives it from Code
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

// BadInputf reports a wrong file, name or value.
func BadInputf(format string, args ...any) error {
	return &Error{Code: BadInput, Err: fmt.Errorf(format, args...)}
}

// Usagef reports a mistake in the command line.
func Usagef(format string, args ...any) error {
	return &Error{Code: Usage, Err: fmt.Errorf(format, args...)}
}

// Unhealthyf reports an answer that shows a problem.
func Unhealthyf(format string, args ...any) error {
	return &Error{Code: Unhealthy, Err: fmt.Errorf(format, args...)}
}

// Failedf reports an operation that was attempted and failed.
func Failedf(code api.Code, format string, args ...any) error {
	return &Error{Code: Failed, API: code, Err: fmt.Errorf(format, args...)}
}

// Of is the exit code for an error.
func Of(err error) int {
	if err == nil {
		return OK
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	if errors.Is(err, ErrUnreachable) {
		return Unreachable
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		if exit, ok := apiExit[e.Code]; ok {
			return exit
		}
	}
	return Failed
}

// APICode returns the api code for JSON: the keeper's code if there is one, otherwise the closest match.
func APICode(err error) api.Code {
	if e, ok := errors.AsType[*Error](err); ok && e.API != 0 {
		return e.API
	}
	if errors.Is(err, ErrUnreachable) {
		return api.NetConnect
	}
	if code, _ := api.CodeOf(err); code != api.Common {
		return code
	}
	switch Of(err) {
	case BadInput, Usage:
		return api.BadRequest
	case Unhealthy:
		return api.ClusterStatus
	}
	return api.Common
}

// Help is the text of "zeroctl help exit-codes".
func Help() string {
	var b strings.Builder
	b.WriteString("Exit codes of zeroctl:\n\n")
	for _, e := range Meanings {
		fmt.Fprintf(&b, "  %-3d %-12s %s\n", e.Code, e.Name, e.Means)
	}
	b.WriteString("\nWith -o json an error is also an object on the standard output:\n\n")
	b.WriteString("  {\"error\": {\"code\": 2004, \"message\": \"…\", \"exit\": 4}}\n\n")
	b.WriteString("code is the answer's code. Each line has exit code, answer code and meaning:\n\n")
	codes := api.Codes()
	slices.SortStableFunc(codes, func(a, b api.Code) int { return apiExit[a] - apiExit[b] })
	for _, c := range codes {
		fmt.Fprintf(&b, "  %-3d %-5d %s\n", apiExit[c], int32(c), c)
	}
	return b.String()
}

// Transient reports whether the same request may succeed later.
func Transient(err error) bool {
	return Of(err) == Unreachable || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, api.ErrDeadline) || errors.Is(err, api.ErrBusy) || errors.Is(err, api.ErrRateLimited)
}
