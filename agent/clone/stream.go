package clone

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// offer describes the donor's data.
type offer struct {
	Version mysql.Version     `json:"version"`
	Format  map[string]string `json:"format"`
	Size    int64             `json:"size"`
	// Options are the donor's settings of InnoDB and Aria, with which the recipient opens the copy. An older donor leaves them out.
	Options []string `json:"options,omitempty"`
	// Plugin is set on MySQL, whose offer has no Size.
	Plugin *pluginOffer `json:"plugin,omitempty"`
	// Hurries means that the donor understands goUrgent.
	Hurries bool `json:"hurries,omitempty"`

	linked string // the link of a table with DATA DIRECTORY
}

// adoptsLinks is the body of kindGo from a recipient that takes tables with a DATA DIRECTORY into its data directory.
// An older recipient would follow the donor's links to its own live files.
const adoptsLinks = "links"

// goUrgent is adoptsLinks for Request.Urgent.
const goUrgent = "links urgent"

func (o offer) fits(l mysql.Layout) error {
	if o.Version.Series() != l.Version.Series() {
		return fmt.Errorf("the donor runs %s and this server %s: a clone needs the same major version on both", o.Version.Series(), l.Version.Series())
	}
	for name, mine := range l.Format {
		if theirs, ok := o.Format[name]; ok && theirs != mine {
			return fmt.Errorf("%s is %s on the donor and %s on this server: make them equal", name, theirs, mine)
		}
	}
	return patchesFit(o.Version, l.Version)
}

// summary ends a stream.
type summary struct {
	Bytes int64  `json:"bytes"`
	CRC   uint32 `json:"crc"`
	State string `json:"state"`
	// Logged is the position of the copy in the donor's binary log. An older donor leaves it out.
	Logged string `json:"logged,omitempty"`
	// MasterKeys is the keyring of an encrypted copy of MySQL.
	MasterKeys string `json:"masterKeys,omitempty"`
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
	// queued is how many blocks wait for the link. mariadb-backup reads 10 MiB and then writes them, and its disk would
	// idle while the link takes them.
	queued = 40
)

// sender compresses and throttles a backup.
type sender struct {
	ctx      context.Context
	fail     context.CancelCauseFunc // ends ctx
	link     *link
	rate     int64
	yielded  atomic.Int64 // the part of rate that a busy server gets back
	total    *atomic.Int64
	sum      summary
	packer   packer
	due      time.Time // of the next block
	urgent   bool      // the rate applies only while the server is busy
	spooling atomic.Bool
	hurried  atomic.Bool
	steps    atomic.Int64 // odd while a block is being sent

	free, queue chan []byte // each has room for all buffers
}

// Hurry lifts the throttle, which would prolong the backup's locks.
func (s *sender) Hurry() { s.hurried.Store(true) }

// Spooling implements fullcopy.Spooled.
func (s *sender) Spooling(on bool) { s.spooling.Store(on) }

// send passes the sender to produce, and returns when the link has taken all that produce wrote.
func (s *sender) send(produce func(io.Writer) error) error {
	// On the heap, the queue would let as much garbage pile up between collections.
	memory, err := syscall.Mmap(-1, 0, queued*maxFrame, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("reserve memory for the stream: %w", err)
	}
	defer syscall.Munmap(memory)
	s.free, s.queue = make(chan []byte, queued), make(chan []byte, queued)
	for buffer := range slices.Chunk(memory, maxFrame) {
		s.free <- buffer
	}
	var draining sync.WaitGroup
	draining.Go(s.drain)
	if err := produce(s); err != nil {
		s.fail(err)
	}
	close(s.queue)
	draining.Wait()
	return context.Cause(s.ctx)
}

func (s *sender) drain() {
	for buffer := range s.queue {
		s.steps.Add(1)
		if err := s.link.send(kindData, buffer); err != nil {
			s.fail(fmt.Errorf("send to the recipient: %w", err))
		}
		s.steps.Add(1)
		if s.ctx.Err() != nil {
			return
		}
		s.free <- buffer
	}
}

func (s *sender) Write(p []byte) (int, error) {
	for block := range slices.Chunk(p, maxBlock) {
		if err := s.throttle(len(block)); err != nil {
			return 0, err
		}
		began := time.Now()
		select {
		case <-s.ctx.Done():
			return 0, context.Cause(s.ctx)
		case buffer := <-s.free:
			waited := time.Since(began)
			buffer = s.packer.pack(buffer, block)
			s.packer.waited(waited - timeFor(len(buffer), fastLink))
			s.queue <- buffer
		}
		s.sum.add(block)
		s.total.Add(int64(len(block)))
	}
	return len(p), nil
}

// throttle waits until a block of that size is due.
func (s *sender) throttle(size int) error {
	if s.urgent && s.yielded.Load() == 0 {
		return nil
	}
	began := time.Now()
	if earliest := began.Add(-burst); s.due.Before(earliest) {
		s.due = earliest
	}
	for time.Now().Before(s.due) && !s.hurried.Load() {
		if !wait.Sleep(s.ctx, min(burst, time.Until(s.due))) {
			return context.Cause(s.ctx)
		}
	}
	yielded := s.yielded.Load()
	if yielded == 0 { // otherwise the server needs the processors
		s.packer.waited(time.Since(began))
	}
	s.due = s.due.Add(timeFor(size, s.rate-yielded))
	return nil
}

func timeFor(bytes int, rate int64) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(rate)
}

// watch returns the reason to give the backup up. It never blocks on the link.
func (s *sender) watch() error {
	for seen, since := s.steps.Load(), time.Now(); wait.Sleep(s.ctx, burst); {
		switch now := s.steps.Load(); {
		case now != seen:
			seen, since = now, time.Now()
		case now%2 == 1 && s.hurried.Load() && !s.spooling.Load() && time.Since(since) > lockedLimit:
			return errors.New("the recipient stalled while the backup held locks")
		case time.Since(since) > idleLimit:
			return fmt.Errorf("mariadb-backup produced nothing for %v", idleLimit)
		}
	}
	return nil
}

// keepAlive shows the recipient that the donor lives, and notices a recipient that has gone.
func (s *sender) keepAlive() (err error) {
	for err == nil && wait.Sleep(s.ctx, 2*burst) {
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
