package clone

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/zerokeeper/zero/agent/mysql"
)

// offer describes the donor's data.
type offer struct {
	Version mysql.Version     `json:"version"`
	Format  map[string]string `json:"format"`
	Size    int64             `json:"size"`
}

func (o offer) fits(l mysql.Layout) error {
	if o.Version.Series() != l.Version.Series() {
		return fmt.Errorf("the donor runs %s and this server %s: a clone needs one release series", o.Version.Series(), l.Version.Series())
	}
	for name, mine := range l.Format {
		if theirs, ok := o.Format[name]; ok && theirs != mine {
			return fmt.Errorf("%s is %s on the donor and %s on this server: make them equal", name, theirs, mine)
		}
	}
	return nil
}

// summary ends a stream.
type summary struct {
	Bytes int64  `json:"bytes"`
	CRC   uint32 `json:"crc"`
	State string `json:"state"`
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (s *summary) add(block []byte) {
	s.Bytes += int64(len(block))
	s.CRC = crc32.Update(s.CRC, castagnoli, block)
}

const (
	// lockedLimit is how long a recipient may stall while the donor's clients wait for the backup's locks.
	lockedLimit = 3 * time.Second
	// idleLimit is how long mariadb-backup may produce nothing. It waits for a running ALTER TABLE, for example.
	idleLimit = 30 * time.Minute
	// burst is how much unused time the throttle carries over.
	burst = 100 * time.Millisecond
)

// sender compresses and throttles a backup.
type sender struct {
	ctx     context.Context
	link    *link
	rate    int64
	total   *atomic.Int64
	sum     summary
	packed  []byte
	due     time.Time // of the next block
	hurried atomic.Bool
	steps   atomic.Int64 // odd while a block is being sent
}

// Hurry lifts the throttle, which would prolong the backup's locks.
func (s *sender) Hurry() { s.hurried.Store(true) }

func (s *sender) Write(p []byte) (int, error) {
	for block := range slices.Chunk(p, maxBlock) {
		if earliest := time.Now().Add(-burst); s.due.Before(earliest) {
			s.due = earliest
		}
		for time.Now().Before(s.due) && !s.hurried.Load() {
			if !sleep(s.ctx, min(burst, time.Until(s.due))) {
				return 0, context.Cause(s.ctx)
			}
		}
		s.due = s.due.Add(time.Duration(int64(len(block)) * int64(time.Second) / s.rate))
		s.packed = s2.Encode(s.packed[:cap(s.packed)], block)
		s.steps.Add(1)
		err := s.link.send(kindData, s.packed)
		s.steps.Add(1)
		if err != nil {
			return 0, fmt.Errorf("send to the recipient: %w", err)
		}
		s.sum.add(block)
		s.total.Add(int64(len(block)))
	}
	return len(p), nil
}

// watch returns the reason to give the backup up. It never blocks on the link.
func (s *sender) watch() error {
	for seen, since := s.steps.Load(), time.Now(); sleep(s.ctx, burst); {
		switch now := s.steps.Load(); {
		case now != seen:
			seen, since = now, time.Now()
		case now%2 == 1 && s.hurried.Load() && time.Since(since) > lockedLimit:
			return errors.New("the recipient stalled while the backup held locks")
		case time.Since(since) > idleLimit:
			return fmt.Errorf("mariadb-backup produced nothing for %v", idleLimit)
		}
	}
	return nil
}

// keepAlive shows the recipient that the donor lives, and notices a recipient that has gone.
func (s *sender) keepAlive() (err error) {
	for err == nil && sleep(s.ctx, 2*burst) {
		err = s.link.send(kindWait, nil)
	}
	return err
}

// receiver reads what a sender wrote. It returns io.EOF only after a summary that matches.
type receiver struct {
	link          *link
	progress      func(bytes int64)
	sum           summary
	block, unread []byte
	complete      bool
}

func (r *receiver) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if r.complete {
			return 0, io.EOF
		}
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *receiver) next() error {
	kind, body, err := r.link.receive(kindData, kindWait, kindEnd)
	switch kind {
	case kindData:
		if size, err := s2.DecodedLen(body); err != nil || size > maxBlock {
			return fmt.Errorf("%w: a block has a bad length", errDamaged)
		}
		if r.block, err = s2.Decode(r.block[:cap(r.block)], body); err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		r.unread = r.block
		r.sum.add(r.block)
		r.progress(r.sum.Bytes)
	case kindEnd:
		var sent summary
		if json.Unmarshal(body, &sent) != nil || sent.Bytes != r.sum.Bytes || sent.CRC != r.sum.CRC {
			return fmt.Errorf("%w: the checksum of %d bytes differs", errDamaged, r.sum.Bytes)
		}
		r.sum, r.complete = sent, true
	}
	return err
}
