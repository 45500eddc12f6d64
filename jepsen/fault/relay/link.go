package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
)

// maxPieces limits the pieces in flight in one direction of a connection.
const maxPieces = 64

// link relays the connections from one place to another.
type link struct {
	rules *rules
	pair  fault.Pair // caller and target
	from  net.IP     // source address towards the target
	to    string     // host:port of the target
}

// ending is how one side has ended its direction of a connection.
type ending int

const (
	open   ending = iota
	closed        // by a regular end: the other direction may go on
	broken        // by an error: both directions are over
)

// piece is the result of one read.
type piece struct {
	data []byte
	due  time.Time
	end  ending
}

// flow is one direction of a connection.
type flow struct {
	rules  *rules
	pair   fault.Pair
	back   fault.Pair // the pair of the other direction
	pieces chan piece
	over   chan struct{} // closed when nothing more will be written
	unread chan struct{} // closed when the destination took no more
}

func newFlow(r *rules, pair fault.Pair) *flow {
	return &flow{rules: r, pair: pair, back: fault.Pair{From: pair.To, To: pair.From}, pieces: make(chan piece, maxPieces),
		over: make(chan struct{}), unread: make(chan struct{})}
}

// handle relays one accepted connection. It dials the target once neither direction is cut.
func (l *link) handle(ctx context.Context, caller *net.TCPConn) {
	ctx, cancel := context.WithCancel(ctx)
	var readers, writers sync.WaitGroup
	defer func() {
		cancel()
		caller.Close()
		readers.Wait()
	}()
	there := newFlow(l.rules, l.pair)
	here := newFlow(l.rules, there.back)

	waiting, gone := context.WithCancel(ctx)
	defer gone()
	readers.Go(func() {
		there.read(ctx, caller)
		gone() // the target never sees a caller that gave up during the cut
	})
	if l.rules.gate(waiting, there.pair, there.back) != nil {
		return
	}
	callee, err := dial(ctx, l.from, l.to)
	if err != nil {
		_ = l.rules.gate(ctx, there.back) // a refusal also waits for the heal, or for ctx
		reset(caller)
		return
	}
	defer callee.Close()
	defer context.AfterFunc(ctx, func() {
		caller.Close()
		callee.Close()
	})()
	readers.Go(func() { here.read(ctx, callee) })
	carry := func(f, other *flow, to *net.TCPConn) {
		defer cancel()
		if f.write(ctx, to, other) == closed {
			<-other.over // the other direction may go on
			return
		}
		reset(caller)
		reset(callee)
	}
	writers.Go(func() { carry(there, here, callee) })
	writers.Go(func() { carry(here, there, caller) })
	writers.Wait()
}

// read queues one side's data until that side ends.
func (f *flow) read(ctx context.Context, from *net.TCPConn) {
	for {
		buffer := make([]byte, pieceSize)
		n, err := from.Read(buffer)
		p := piece{data: buffer[:n]}
		switch {
		case errors.Is(err, io.EOF):
			p.end = closed
		case err != nil:
			p.end = broken
		}
		p.due = time.Now().Add(f.rules.treat(f.pair, p.data))
		select {
		case f.pieces <- p:
		case <-ctx.Done():
			return
		}
		if p.end != open {
			return
		}
	}
}

// write forwards each piece when it is due and the link is open. It returns how the direction ended.
func (f *flow) write(ctx context.Context, to *net.TCPConn, other *flow) ending {
	defer close(f.over)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var p piece
		select {
		case <-ctx.Done():
			return broken
		case p = <-f.pieces:
		}
		if wait := time.Until(p.due); wait > 0 {
			timer.Reset(wait)
			select {
			case <-timer.C:
			case <-ctx.Done():
				return broken
			}
		}
		if f.rules.gate(ctx, f.pair) != nil {
			return broken
		}
		if len(p.data) > 0 {
			if _, err := to.Write(p.data); err != nil {
				close(f.unread)
				return f.refused(ctx, other)
			}
		}
		switch p.end {
		case closed:
			_ = to.CloseWrite() // the other direction will see any error
			return closed
		case broken:
			return broken
		case open: // more follows
		}
	}
}

// refused handles a destination that stops accepting data. The source sees the reset only after the destination's last data, and after any
// cut heals.
func (f *flow) refused(ctx context.Context, other *flow) ending {
	select {
	case <-other.over:
	case <-other.unread:
	case <-ctx.Done():
		return broken
	}
	_ = f.rules.gate(ctx, f.back) // broken either way
	return broken
}
