package health

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// greetTimeout bounds the wait for a greeting.
	greetTimeout = time.Second
	// muteLooks is how many checks in a row must fail before a server counts as hung.
	muteLooks = 3
	// muteGap is the longest gap between two checks. A longer gap means that the agent was paused, and voids the earlier
	// checks.
	muteGap = 10 * time.Second
	// hangsAfter is the length of a hang after which a failover's fence kills without waiting.
	hangsAfter = 5 * time.Second
)

// hangTimer tracks how long a server has answered no query or login and has sent no greeting.
type hangTimer struct {
	since time.Time // when the first failed check began; zero: the server answers
	last  time.Time // the newest failed check
	looks int
}

// look records one check.
func (m *hangTimer) look(began time.Time, answered bool) {
	switch {
	case answered:
		*m = hangTimer{}
	case m.since.IsZero() || began.Sub(m.last) > muteGap:
		*m = hangTimer{since: began, last: began, looks: 1}
	default:
		m.last = began
		m.looks++
	}
}

// duration returns the length of the silence, or 0 with too few recent checks.
func (m *hangTimer) duration(now time.Time) time.Duration {
	if m.looks < muteLooks || now.Sub(m.last) > muteGap {
		return 0
	}
	return now.Sub(m.since)
}

// checkHung records whether the server answered the query that was sent at asked, and returned err. A refusal counts as an
// answer, and so does a busy server's greeting.
func (s *Server) checkHung(ctx context.Context, asked time.Time, err error) {
	now := s.cfg.Now()
	waited := min(now.Sub(asked), s.cfg.Timeout) // any longer, and the agent itself was paused
	answered := err == nil || mysql.Answered(err) || s.Dead() || s.greets(ctx)
	looks := []time.Time{now.Add(-waited)}
	if !answered && waited == s.cfg.Timeout {
		// The query and two greetings time out in 4 s. Three whole rounds would take 9 s, which is more than hung_after may be.
		looks = append(looks, now, s.cfg.Now())
		answered = s.greets(ctx)
	}
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	for _, began := range looks {
		s.mute.look(began, answered || s.dead)
	}
	hung, pid, stopping := s.hungFor(), s.pid, mysql.ShuttingDown(s.trouble)
	s.mu.Unlock()
	switch {
	case hung == 0 || stopping: // a shutdown may take minutes; the keepers report a server that does not answer
		s.alarms.SetWarning(finding.ServerHangs, "")
	case hung >= hangsAfter:
		s.alarms.SetWarning(finding.ServerHangs, fmt.Sprintf("the server hangs: its process %d is there and answers nothing, not even a new connection", pid))
	}
}

func (s *Server) greets(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	return s.db.Greets(ctx) == nil
}

// hungFor returns how long a live server process has been silent, or 0. The caller holds mu.
func (s *Server) hungFor() time.Duration {
	if s.dead || s.pid == 0 {
		return 0
	}
	return s.mute.duration(s.cfg.Now())
}
