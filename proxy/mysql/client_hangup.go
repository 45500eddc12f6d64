package mysql

import "github.com/zerokeeper/zero/proxy/mysql/internal/link"

// A session reads nothing from its client while it waits for an answer, so the sweeper looks for
// clients that have gone meanwhile.

// passOnHangUp tells the server that the client of a running statement has gone. The caller holds mu.
//
// Only the sending half of the server connection closes. The server then decides as for a direct
// client: it abandons a statement that waits for a metadata lock, and finishes most others. The
// session keeps its ticket until the server answers or closes, so a drain still waits for the
// statement, and the end of a lease still aborts it (R12d).
func (s *session) passOnHangUp() {
	if b := s.backend; b != nil && !b.Deserted && s.awaiting.Load() && link.Gone(s.client.Net) {
		b.Deserted = true
		link.CloseWrite(b.Net)
	}
}

// pipelined reports whether the client has sent more than cmd. A server runs such commands even
// after their client has gone.
func (s *session) pipelined(cmd *command) bool {
	return len(s.client.Unread()) > len(cmd.raw)
}
