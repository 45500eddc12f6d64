package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// Stretch is the part of a server's binary log after From, up to To.
type Stretch struct{ From, To mysql.GTIDPos }

// Secure archives the committed transactions after a position in the configured storage, and reads them back. It closes and
// purges no file, works during a switch, and waits for a running job. From is beyond after if the server lacks the files.
func (b *Binlogs) Secure(ctx context.Context, after mysql.GTIDPos) (Stretch, error) {
	if b.host.Storage == nil {
		return Stretch{}, ErrNoStorage
	}
	secured := new(Stretch)
	work := func(running context.Context, j *job) (err error) {
		running, cancel := context.WithCancel(running)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		*secured, err = j.secureAfter(running, after)
		return err
	}
	for {
		_, err := b.await(ctx, Job{}, work)
		if err == nil {
			return *secured, nil
		}
		if !errors.Is(err, ErrBusy) || !wait.Sleep(ctx, settlePoll) {
			return Stretch{}, err
		}
	}
}

// secureAfter goes back from the current file to the file that begins at or before after.
func (j *job) secureAfter(ctx context.Context, after mysql.GTIDPos) (s Stretch, err error) {
	group, err := j.Group()
	if err != nil {
		return s, fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	if _, err := j.settledFiles(ctx); err != nil {
		return s, err
	}
	f, err := j.openCurrent(ctx)
	if err != nil {
		return s, err
	}
	paths, err := j.listThrough(ctx, f)
	if err != nil {
		return s, errors.Join(err, f.Close())
	}
	up := j.uploader(j.Storage, group)
	for i := len(paths) - 1; ; i-- {
		end, err := j.secureFile(ctx, up, f, after)
		if err = errors.Join(err, f.Close()); err != nil {
			return s, err
		}
		if s.From, s.To = positionOf(f.initial), s.To.Merge(end); i == 0 || after.Covers(s.From) {
			return s, nil
		}
		if f, err = openClosed(paths[i-1], paths[i]); err != nil {
			return s, err
		}
	}
}

// secureFile completes a file's chain, reads back the segments that end beyond after, and returns the chain's end.
func (j *job) secureFile(ctx context.Context, up *uploader, f *logFile, after mysql.GTIDPos) (mysql.GTIDPos, error) {
	end := positionOf(f.initial)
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
		return nil, err
	}
	var unread []Segment
	for _, s := range c.segments {
		state, err := mysql.ParseGTIDState(s.After)
		if err != nil {
			return nil, err
		}
		if end = positionOf(state); !after.Covers(end) {
			unread = append(unread, s)
		}
	}
	c.segments = unread
	return end, c.verifyAll(ctx, f, jobWidth)
}

func positionOf(state mysql.GTIDState) mysql.GTIDPos {
	pos, _ := mysql.PosOf(state.Set().Position()) // a GTIDState is always MariaDB's
	return pos
}

// Archive returns a host group's archive in the configured storage, or ErrNoStorage.
func (b *Binlogs) Archive(group string) (Archive, error) {
	if b.host.Storage == nil {
		return Archive{}, ErrNoStorage
	}
	return Archive{Store: b.host.Storage, Group: group, Keys: b.host.Keys}, nil
}
