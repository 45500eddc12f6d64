package mysql

import (
	"context"
	"fmt"
	"time"
)

// Timeouts after which an unanswered question's connection is closed. A unix socket closes when the server's process
// ends, but a network may lose an answer permanently.
const (
	answerBySocket = time.Hour
	answerByTCP    = time.Minute
)

// question limits a recurring query to one in flight, because a hung statement holds a server thread even after its
// client leaves. The channel holds a token during the query.
type question chan struct{}

func newQuestion() question { return make(question, 1) }

// hangs reports whether the query is in flight.
func (q question) hangs() bool { return len(q) > 0 }

// ask runs f in its own session and waits at most the statement timeout. If the wait ends first, f keeps running, and
// the next call waits for f before starting.
func ask[A any](ctx context.Context, s *Server, q question, f func(context.Context, *session) (A, error)) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StatementTimeout)
	defer cancel()
	var none, answer A
	select {
	case q <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("the last question is not answered: %w", ctx.Err())
	}
	var err error
	done := make(chan struct{})
	s.asking.Go(func() {
		defer close(done)
		defer func() { <-q }()
		limit := answerByTCP
		if s.cfg.Socket != "" {
			limit = answerBySocket
		}
		ctx, cancel := context.WithTimeout(s.life, limit)
		defer cancel()
		var c *session
		if c, err = s.session(ctx, s.work); err != nil {
			return
		}
		defer c.close()
		c.timeout = limit
		answer, err = f(ctx, c)
	})
	select {
	case <-done:
		return answer, err
	case <-ctx.Done():
		return none, fmt.Errorf("not answered: %w", ctx.Err())
	}
}
