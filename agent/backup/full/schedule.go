package full

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/claim"
	"github.com/zerokeeper/zero/transport/wait"
)

// A short --backup-every shortens these times.
const (
	pollInterval = 30 * time.Second
	primaryDelay = 5 * time.Minute // lets a replica go first
	retryDelay   = 15 * time.Minute
)

// scheduler decides whether this server takes the backup that is due.
type scheduler struct {
	*Backups
	served time.Time // the end of the group's newest backup, or the slot of a cancelled one
	due    time.Time // since when this agent knows that a backup is due
	busy   time.Time // when this agent last worked on a backup
}

func (b *Backups) schedule(ctx context.Context) {
	s := scheduler{Backups: b}
	warn := b.warnOnce(ctx, "cannot start the scheduled full backup")
	// Two claims that meet both withdraw. The random wait parts them.
	for poll := min(pollInterval, b.cfg.Every/8); wait.Sleep(ctx, poll/2+rand.N(poll)); {
		warn(s.round(ctx))
	}
}

// slot returns the last scheduled time.
func (c Config) slot(now time.Time) time.Time {
	return now.Add(-c.Offset).Truncate(c.Every).Add(c.Offset)
}

func (s *scheduler) round(ctx context.Context) error {
	a, primary, err := s.archive()
	if err != nil {
		return err
	}
	if due, err := s.isDue(ctx, a); err != nil || !due {
		return err
	}
	if s.running() {
		s.busy = time.Now()
	}
	if time.Since(s.busy) < min(retryDelay, s.cfg.Every/2) {
		return nil
	}
	state, err := s.cfg.Server.State(ctx)
	if err != nil {
		return err
	}
	if r := state.Replication; primary || r == nil && !state.ReadOnly {
		if time.Since(s.due) < min(primaryDelay, s.cfg.Every/2) {
			return nil
		}
	} else if !r.Running() {
		return errors.New("the server does not replicate, so its data may be stale")
	}
	if err := s.cfg.Unfiltered(ctx); err != nil { // without a claim, so that another server takes the backup
		return err
	}
	if err := a.Admit(ctx); err != nil {
		return err
	}
	return s.compete(ctx, a)
}

func (s *scheduler) isDue(ctx context.Context, a backup.Archive) (bool, error) {
	slot := s.cfg.slot(time.Now())
	if s.served.Before(slot) {
		backups, _, err := list(ctx, a)
		if err != nil {
			return false, err
		}
		for _, m := range backups {
			if time.Until(m.Ended) < claim.Life { // a wrong clock must not suspend the schedule
				s.served = m.Ended
				s.newest.Set(float64(m.Ended.Unix()))
			}
		}
	}
	if s.served.Before(slot) && s.wasSkipped(ctx, a, slot) {
		s.served = slot
	}
	if !s.served.Before(slot) {
		s.due = time.Time{}
	} else if s.due.IsZero() {
		s.due = time.Now()
	}
	return !s.due.IsZero(), nil
}

// compete starts the backup unless another agent has a claim, or has just finished.
func (s *scheduler) compete(ctx context.Context, a backup.Archive) error {
	won, err := s.claim(a).Alone(ctx)
	if won {
		won, err = s.isDue(ctx, a)
	}
	if !won {
		return errors.Join(err, s.claim(a).Withdraw(ctx))
	}
	s.busy = time.Now()
	return s.start("scheduled-"+newID(), s.cfg.slot(time.Now()))
}

func (b *Backups) claim(a backup.Archive) claim.Claim {
	return claim.New(a.Store, key(a, "claims"), b.cfg.Server.Address())
}

// hold keeps a claim alive until release.
func (b *Backups) hold(ctx context.Context, a backup.Archive) (release func(), err error) {
	return b.claim(a).Keep(ctx, b.warnOnce(ctx, "cannot update the full backup's claim"))
}
