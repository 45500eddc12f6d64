package tunnel

import (
	"strings"

	"github.com/zerokeeper/zero/transport/stream"
)

// unreachable is a target's answer when its dial has failed. The frame has one code for all causes, so released clients tell
// a closed port by the end of the reason.
func unreachable(dial error) *stream.Refusal {
	return &stream.Refusal{Code: stream.Unreachable, Reason: dial.Error()}
}

// portClosed reports whether unreachable, on a target of any version, got ECONNREFUSED.
func portClosed(r *stream.Refusal) bool {
	return r.Code == stream.Unreachable && strings.HasSuffix(r.Reason, "connection refused")
}
