package rpc

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mysql"
)

// causes gives errors their gRPC codes. The first match counts.
var causes = []struct {
	code codes.Code
	of   []error
}{
	{codes.Aborted, []error{clone.ErrFailed}},
	{codes.ResourceExhausted, []error{clone.ErrBusy, backup.ErrBusy, store.ErrFull}},
	{codes.InvalidArgument, []error{clone.ErrBadRequest, backup.ErrBadID, backup.ErrIDTaken, store.ErrConfig}},
	{codes.FailedPrecondition, []error{
		clone.ErrNotEmpty, clone.ErrRefused, backup.ErrNoStorage, backup.ErrNotNow, owner.ErrForeign, crypt.ErrPlainText,
		mysql.ErrBinlogOff, mysql.ErrUnsupported, mysql.ErrFiltered,
	}},
	{codes.NotFound, []error{clone.ErrUnknown, store.ErrNoBucket}},
	{codes.PermissionDenied, []error{store.ErrDenied}},
	{codes.DataLoss, []error{store.ErrCorrupt}},
	{codes.Unavailable, []error{store.ErrUnavailable, mysql.ErrUnreachable}},
	{codes.DeadlineExceeded, []error{context.DeadlineExceeded}},
	{codes.Canceled, []error{context.Canceled}},
}

// failure turns an error into a gRPC status, and nil into nil.
func failure(err error) error {
	if err == nil {
		return nil
	}
	for _, c := range causes {
		if slices.ContainsFunc(c.of, func(cause error) bool { return errors.Is(err, cause) }) {
			return status.Error(c.code, err.Error())
		}
	}
	return status.Error(codes.Internal, err.Error())
}
