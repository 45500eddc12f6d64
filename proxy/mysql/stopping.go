package mysql

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Dismiss closes every session after its current command or transaction. The server goes on accepting.
func (srv *Server) Dismiss() {
	for _, s := range srv.all() {
		s.end(stopDrain)
	}
}

// CloseIdle closes each session whose client sends nothing for the given time, until ctx ends, and counts them.
// Beside Shutdown, it keeps an abandoned transaction from delaying the exit.
func (srv *Server) CloseIdle(ctx context.Context, after time.Duration) (closed int) {
	type rest struct {
		number uint64
		since  time.Time
	}
	resting := map[*session]rest{}
	for ok := true; ok; ok = wait.Sleep(ctx, 50*time.Millisecond) {
		for _, s := range srv.all() {
			s.mu.Lock()
			idle, number := s.idle && (s.stop == stopNone || s.stop == stopDrain), s.idles
			s.mu.Unlock()
			switch r, known := resting[s]; {
			case !idle:
			case !known || r.number != number:
				resting[s] = rest{number, time.Now()}
			case time.Since(r.since) >= after:
				s.end(stopShutdown)
				closed++
			}
		}
	}
	return closed
}
