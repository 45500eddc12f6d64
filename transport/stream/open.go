package stream

import (
	"context"
	"fmt"
	"time"
)

const (
	// OpenTimeout is how long an opener waits for the answer.
	OpenTimeout = 15 * time.Second
	// maxAttempts limits the connections that one open or one recall tries.
	maxAttempts = 4
)

// patience is how long an open may stay without any answer before its connection is suspect.
func (c *Conn) patience() time.Duration { return 3*pendingAfter + c.setup }

// Open starts a stream, and returns when the far handler has accepted it, within 15 seconds.
// The handler gets header and first. The end of ctx does not affect a returned stream.
// An error that does not match ErrNotOpened leaves unknown whether first was delivered.
func (p *Pool) Open(ctx context.Context, header, first []byte) (*Stream, error) {
	if len(header) > MaxHeader || len(first) > MaxFirst {
		return nil, &Refusal{Failed, fmt.Sprintf("an open with a header of %d bytes and %d bytes of data is too long", len(header), len(first))}
	}
	ctx, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	for range maxAttempts {
		c, err := p.take(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotOpened, err)
		}
		began := time.Now()
		err = c.within(ctx, func() error { return p.openOn(ctx, c, header, first) })
		if err == nil {
			return &Stream{conn: c, pool: p, opened: began}, nil
		}
		p.free(c)
		if err != errRecalled {
			return nil, err
		}
	}
	return nil, fmt.Errorf("%w: %d connections in a row gave no answer", ErrNotOpened, maxAttempts)
}

// openOn opens a stream on c. Every error except a Refusal leaves c closed.
func (p *Pool) openOn(ctx context.Context, c *Conn, header, first []byte) error {
	c.stream++
	settle := p.watch(ctx, c)
	var k kind
	var payload []byte
	err := c.send(kindOpen, le.AppendUint16(nil, uint16(len(header))), header, first)
	if err == nil {
		k, payload, err = c.receive()
	}
	if recalled := settle(err == nil); recalled {
		return errRecalled
	}
	if err == nil && k == kindPending {
		k, payload, err = c.receive()
	}
	switch {
	case err != nil:
		return err
	case k == kindAccept:
		return nil
	case k == kindRefuse:
		return &Refusal{Code(payload[0]), printable(payload[1:])}
	}
	return c.unexpected(k)
}

// watch recalls the open on c if c stays silent or fails. A successful recall closes c.
// The caller calls settle as soon as c has answered or failed.
func (p *Pool) watch(ctx context.Context, c *Conn) (settle func(answered bool) (recalled bool)) {
	ctx, cancel := context.WithCancel(ctx)
	sent, verdict := time.Now(), make(chan bool, 1)
	recall := func() {
		// What killed one idle connection has probably killed the others.
		p.dropIdle(sent)
		recalled := p.recall(ctx, c.id, c.stream)
		if recalled {
			c.Close()
		}
		verdict <- recalled
	}
	silence := time.AfterFunc(c.patience(), recall)
	return func(answered bool) bool {
		defer cancel()
		switch early := silence.Stop(); {
		case early && (answered || ctx.Err() != nil):
			return false
		case early:
			recall()
		case answered:
			cancel()
		}
		return <-verdict && !answered
	}
}

// recall reports whether the server has promised never to take the given open.
func (p *Pool) recall(ctx context.Context, id connID, stream uint32) bool {
	for attempt := range maxAttempts {
		c, err := p.take(ctx)
		if err != nil {
			return false
		}
		c.stream++
		var verdict []byte
		soon, cancel := context.WithTimeout(ctx, c.patience()<<(attempt+1))
		err = c.within(soon, func() (err error) {
			if err = c.send(kindRecall, id[:], le.AppendUint32(nil, stream)); err == nil {
				verdict, err = c.expect(kindVerdict)
			}
			return err
		})
		cancel()
		p.free(c)
		if err == nil {
			return verdict[0] == 1
		}
	}
	return false
}
