package mysql

import "github.com/zerokeeper/zero/proxy/mysql/internal/link"

// A session reads nothing from its client while it waits for an answer, so the sweeper looks for
// clients that have gone meanwhile.

// passOnHangUp tells the server that the client of a running statement has gone. The caller holds mu.
//
// Only the sending half of the server connection closes. The server then decides as for a direct
// client: it abandons a statement that waits for a metadata lock, and finishes most others. The
// session keeps its ticket until the server answers or closes, so a drain still waits for the
// statement, and the end of a lease still pauses or aborts it (R12d).
func (ctl *control) passOnHangUp() {
	if b := ctl.backend; b != nil && !b.HalfClosed && ctl.awaiting.Load() && link.Gone(ctl.client.Net) {
		b.HalfClosed = true
		link.CloseWrite(b.Net)
	}
}
