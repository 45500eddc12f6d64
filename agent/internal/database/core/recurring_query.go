package core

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

// Question limits a recurring query to one in flight, because a hung statement holds a server thread even after its
// client leaves. The channel holds a token during the query.
type Question chan struct{}

func NewQuestion() Question { return make(Question, 1) }

// Hangs reports whether the query is in flight.
func (q Question) Hangs() bool { return len(q) > 0 }

// Ask runs f in its own session and waits at most the statement timeout. If the wait ends first, f keeps running, and
// the next call waits for f before starting.
func Ask[A any](ctx context.Context, s *Server, q Question, f func(context.Context, *Session) (A, error)) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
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
		if s.Cfg.Socket != "" {
			limit = answerBySocket
		}
		ctx, cancel := context.WithTimeout(s.life, limit)
		defer cancel()
		var c *Session
		if c, err = s.Session(ctx, s.Work); err != nil {
			return
		}
		defer c.Close()
		c.Timeout = limit
		answer, err = f(ctx, c)
	})
	select {
	case <-done:
		return answer, err
	case <-ctx.Done():
		return none, fmt.Errorf("not answered: %w", ctx.Err())
	}
}
