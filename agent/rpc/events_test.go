package rpc

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
)

func TestChangesAreRecorded(t *testing.T) {
	r := start(t, Access{Token: func() (string, error) { return "right", nil }})
	r.call(codes.Unauthenticated, callFlush, "")
	r.token = "right"
	r.call(codes.OK, callStatus, "")
	r.call(codes.OK, callCheck, "")
	r.call(codes.OK, callFlush, "")
	r.locked(func() {
		if want := []string{" grpc.FlushBinlog refused", "token grpc.FlushBinlog started", "token grpc.FlushBinlog ok"}; !slices.Equal(r.events, want) {
			t.Errorf("events %q, want %q", r.events, want)
		}
	})
}
