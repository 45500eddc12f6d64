package mysql

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Dismiss closes every session after its current command or transaction. The server goes on accepting.
func (srv *Server) Dismiss() {
	for _, s := range srv.all() {
		s.ctl.end(stopDrain)
	}
}

// CloseIdle closes each session whose client sends nothing for the given time, until ctx ends, and counts them.
// Beside Shutdown, it keeps an abandoned transaction from delaying the exit.
func (srv *Server) CloseIdle(ctx context.Context, after time.Duration) (closed int) {
	type idlePeriod struct {
		number uint64
		since  time.Time
	}
	seen := map[*session]idlePeriod{}
	for ok := true; ok; ok = wait.Sleep(ctx, 50*time.Millisecond) {
		for _, s := range srv.all() {
			s.ctl.mu.Lock()
			idle, number := s.ctl.idle.waiting() && !s.ctl.stop.immediate(), s.ctl.idle.periods
			s.ctl.mu.Unlock()
			switch r, known := seen[s]; {
			case !idle:
			case !known || r.number != number:
				seen[s] = idlePeriod{number, time.Now()}
			case time.Since(r.since) >= after:
				s.ctl.end(stopShutdown)
				closed++
			}
		}
	}
	return closed
}
