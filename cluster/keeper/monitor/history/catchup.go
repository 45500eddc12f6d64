package history

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// catchUp maintains the local file. Each round applies retention and copies the blocks that only other keepers have.
func (s *Store) catchUp(ctx context.Context) {
	for warned, pause := false, time.Duration(0); ; pause = s.cfg.Round { // reads may be partial until the first round ends
		err := s.replica.tidy(ctx)
		created, reports := s.replica.usage.Load().Created, s.survey(ctx, marksRequest{})
		s.clock.learn(reports)
		if !wait.Sleep(ctx, pause) { // blocks in flight arrive meanwhile, and need no copy
			return
		}
		if err == nil {
			err = s.compareAll(ctx, created, reports)
		}
		if err != nil {
			s.replica.level.Store(false)
		}
		if created != 0 { // the file has opened
			s.replica.reclaim(ctx)
		}
		switch {
		case err != nil && !warned && inUse(reports) && ctx.Err() == nil:
			warned = true
			s.cfg.Log.Warn("this keeper stores no history", "error", err)
		case err == nil && warned:
			warned = false
			s.cfg.Log.Info("this keeper stores history again")
		}
	}
}

// inUse reports whether any keeper has ever stored a value.
func inUse(reports replies[report]) bool {
	for _, r := range reports.answers() {
		if r.Newest != 0 {
			return true
		}
	}
	return false
}

// compareAll copies what the other keepers had at the time of their reports. created names the local file at that time.
func (s *Store) compareAll(ctx context.Context, created int64, reports replies[report]) error {
	var others, compared, complete int
	var fence, cursor uint64
	for _, r := range reports {
		if r.from.ID == s.cfg.Self() {
			continue
		}
		others++
		if r.err == nil {
			first := max(s.replica.expiry(), s.replica.usage.Load().Evicted) + 1
			r.err = s.compare(ctx, r.from, stamps{first, r.answer.Newest})
		}
		if r.err != nil {
			s.cfg.Log.Trace("cannot compare the history", "keeper", r.from.Name, "error", r.err)
			continue
		}
		compared++
		if r.answer.Complete {
			complete++
		}
		fence, cursor = max(fence, r.answer.Fence), max(cursor, r.answer.Cursor)
	}
	return s.replica.changeState(ctx, func(m *fileState) {
		if m.Created != created || len(reports) == 0 {
			return
		}
		m.Complete = m.Complete || compared == others || complete >= reports.majority()
		m.Fence, m.Cursor = max(m.Fence, fence), max(m.Cursor, cursor)
		s.replica.level.Store(compared == others || complete+1 >= reports.majority())
	})
}

// compare halves a range until it finds the blocks that the local file lacks, and copies them.
func (s *Store) compare(ctx context.Context, peer api.Member, in stamps) error {
	if in.First > in.Last {
		return nil
	}
	var theirs digest
	if err := s.call(ctx, peer, api.HistoryDigest, in, &theirs); err != nil || theirs == (digest{}) {
		return err
	}
	in = stamps{max(in.First, theirs.First), min(in.Last, theirs.Last)}
	mine, err := s.replica.digest(ctx, in)
	switch {
	case err != nil || mine == theirs:
		return err
	case mine == digest{} || in.First == in.Last:
		return s.copy(ctx, peer, in)
	}
	middle := in.First + (in.Last-in.First)/2
	if err := s.compare(ctx, peer, stamps{in.First, middle}); err != nil {
		return err
	}
	return s.compare(ctx, peer, stamps{middle + 1, in.Last})
}

// copy stores a peer's blocks. It rests half of the time, which leaves the disk to Raft and to new values.
func (s *Store) copy(ctx context.Context, peer api.Member, in stamps) error {
	s.replica.level.Store(false)
	for in.First <= in.Last {
		began := time.Now()
		var p page
		if err := s.call(ctx, peer, api.HistoryFetch, fetchRequest{stamps: in}, &p); err != nil {
			return err
		}
		blocks, err := indexAll(p.Blocks)
		if err != nil || p.Last < in.First || p.Last > in.Last {
			return fmt.Errorf("%s: %w", api.HistoryFetch, errBlock)
		}
		if err := s.replica.use(ctx, func() error { return s.replica.store(blocks...) }); err != nil {
			return err
		}
		s.copied.Add(float64(len(p.Blocks)))
		if !wait.Sleep(ctx, time.Since(began)) {
			return ctx.Err()
		}
		in.First = p.Last + 1
	}
	return nil
}

func (s *Store) call(ctx context.Context, peer api.Member, name string, body, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return rpc.Call(ctx, s.group.to(peer), name, nil, body, answer)
}
