package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	advance "github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

// Stretch is the part of a server's binary log after From, up to To.
type Stretch struct{ From, To mysql.GTIDPos }

// Secure archives the committed transactions after a position in the configured storage, and reads them back. It closes and
// purges no file, works during a switch, and waits for a running job. From is beyond after if the server lacks the files.
func (b *Binlogs) Secure(ctx context.Context, after mysql.GTIDPos) (Stretch, error) {
	from, to, err := b.SecureSet(ctx, after.Set())
	if err != nil {
		return Stretch{}, err
	}
	first, badFirst := mysql.PosOf(from)
	last, badLast := mysql.PosOf(to)
	return Stretch{first, last}, errors.Join(badFirst, badLast)
}

// SecureSet is Secure for either flavour. Its sets are MariaDB's positions or MySQL's sets.
func (b *Binlogs) SecureSet(ctx context.Context, after gtid.Set) (from, to gtid.Set, err error) {
	if b = b.current(); b.host.Storage == nil {
		return from, to, ErrNoStorage
	}
	secured := new([2]gtid.Set) // the job may outlive this call
	work := func(running context.Context, j *job) (err error) {
		running, cancel := context.WithCancel(advance.Observe(running, 0, func() { advance.Note(ctx) }))
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		secured[0], secured[1], err = j.secureAfter(running, after)
		return err
	}
	for {
		_, err := b.await(ctx, Job{}, work)
		if err == nil {
			return secured[0], secured[1], nil
		}
		if !errors.Is(err, ErrBusy) || !wait.Sleep(ctx, settlePoll) {
			return from, to, err
		}
	}
}

// secureAfter goes back from the current file to the file that begins at or before after.
func (j *job) secureAfter(ctx context.Context, after gtid.Set) (from, to gtid.Set, err error) {
	group, err := j.Group()
	if err != nil {
		return from, to, fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	if _, err := j.settledFiles(ctx); err != nil {
		return from, to, err
	}
	f, err := j.openCurrent(ctx)
	if err != nil {
		return from, to, err
	}
	paths, err := j.listThrough(ctx, f)
	if err != nil {
		return from, to, errors.Join(err, f.Close())
	}
	up := j.uploader(j.Storage, group)
	for i := len(paths) - 1; ; i-- {
		end, err := j.secureFile(ctx, up, f, after)
		if err = errors.Join(err, f.Close()); err != nil {
			return from, to, err
		}
		if from, to = f.initial.Position(), to.Union(end); i == 0 || after.Covers(from) {
			return from, to, to.Err()
		}
		if f, err = j.openClosed(paths[i-1], paths[i]); err != nil {
			return from, to, err
		}
	}
}

// secureFile completes a file's chain, reads back the segments that end beyond after, and returns the chain's end.
func (j *job) secureFile(ctx context.Context, up *uploader, f *logFile, after gtid.Set) (gtid.Set, error) {
	end := f.initial.Position()
	if f.id == "" {
		return end, nil
	}
	if j.continuous != nil {
		j.continuous.claim(f.id)
		defer j.continuous.claim("")
	}
	c, err := up.load(ctx, f)
	if err == nil {
		err = c.extend(ctx, f, 1)
	}
	if err != nil {
		return end, err
	}
	var unread []Segment
	for _, s := range c.segments {
		if end = stateOf(s.After).Position(); !after.Covers(end) {
			unread = append(unread, s)
		}
	}
	c.segments = unread
	return end, c.verifyAll(ctx, f, jobWidth)
}

// Archive returns a host group's archive in the configured storage, or ErrNoStorage.
func (b *Binlogs) Archive(group string) (Archive, error) {
	if b = b.current(); b.host.Storage == nil {
		return Archive{}, ErrNoStorage
	}
	return Archive{Store: b.host.Storage, Group: group, Keys: b.host.Keys}, nil
}
