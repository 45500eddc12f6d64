package history

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Accepting returns why senders should hold their values back, or nil. It never waits.
func (s *Store) Accepting() error {
	if s.waiting.Load() > maxWaiting/2 {
		return ErrBusy
	}
	return *s.refusal.Load()
}

// probe checks that a majority would take a block.
func (s *Store) probe(ctx context.Context) error {
	if rs := ask(ctx, s.group, callTimeout, api.HistoryMarks, marksRequest{Writable: true}, replies[report].quorate); !rs.quorate() {
		return rs.failure()
	}
	return nil
}

// watch keeps the answer of Accepting current.
func (s *Store) watch(ctx context.Context) {
	for pause := s.cfg.Round; wait.Sleep(ctx, pause); {
		err := s.probe(ctx)
		s.refusal.Store(&err)
		pause = s.cfg.Round
		if err != nil {
			pause /= 4
		}
	}
}

// survey waits for the report of every voter.
func (s *Store) survey(ctx context.Context, req marksRequest) replies[report] {
	return ask(ctx, s.group, callTimeout, api.HistoryMarks, req, func(replies[report]) bool { return false })
}

// Status describes the file of every voter.
func (s *Store) Status(ctx context.Context) api.HistoryStatusAnswer {
	keepers := []api.HistoryKeeper{}
	reports := s.survey(ctx, marksRequest{Peek: true})
	for _, r := range reports {
		k := r.answer.Status
		if r.err == nil && r.answer.Created == 0 { // the keeper has no file
			k.CaughtUp = s.replica.unused() && !inUse(reports)
		}
		k.Name = r.from.Name
		if r.err != nil {
			_, k.Problem = api.CodeOf(r.err)
		}
		keepers = append(keepers, k)
	}
	return api.HistoryStatusAnswer{Keepers: keepers}
}
