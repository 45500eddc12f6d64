package backend

import (
	"errors"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Batch is a list of commands that take one round trip. The server runs each whatever has become of those before it, so none
// may do harm after such a failure. All of them must fit into the socket's buffers, because no answer is read meanwhile.
type Batch struct {
	Conn *Conn

	out   []byte
	reads []func() error // in the order of the answers
	then  []func() error
}

// NewBatch returns an empty batch.
func (b *Conn) NewBatch() *Batch { return &Batch{Conn: b} }

// add appends whole packets, whose answers read consumes.
func (t *Batch) add(packets []byte, read func() error) {
	t.out, t.reads = append(t.out, packets...), append(t.reads, read)
}

// leavesUsable reports whether a connection takes further commands after err.
func leavesUsable(err error) bool {
	_, refused := errors.AsType[*packet.Error](err)
	return err == nil || refused
}

// Query adds a query. answered gets its rows, or else a *packet.Error or packet.ErrMalformed. It must send nothing.
func (t *Batch) Query(text string, columns int, answered func(rows [][][]byte, refusal error) error) {
	t.add(packet.AppendQuery(nil, t.Conn.Caps, text), func() error {
		_, rows, err := t.Conn.ReadRows(columns)
		if !leavesUsable(err) && !errors.Is(err, packet.ErrMalformed) {
			return err
		}
		return answered(rows, err)
	})
}

// Exec adds a statement that returns no rows. answered gets nil or a *packet.Error. It must send nothing.
func (t *Batch) Exec(text string, answered func(refusal error) error) {
	t.add(packet.AppendQuery(nil, t.Conn.Caps, text), func() error {
		_, err := t.Conn.readAll([]string{text}, nil)
		if !leavesUsable(err) {
			return err
		}
		return answered(err)
	})
}

// Status stores the flags that the commands so far leave.
func (t *Batch) Status(into *uint16) {
	t.add(nil, func() error {
		*into = t.Conn.Status
		return nil
	})
}

// Then adds work that follows the last answer, and may use the connection.
func (t *Batch) Then(work func() error) { t.then = append(t.then, work) }

// Run sends the commands, and reads their answers. After any error, a callback's too, the connection is unusable.
func (t *Batch) Run(timeout time.Duration) error {
	if len(t.out) > 0 {
		if err := t.Conn.ReadWithin(timeout); err != nil {
			return err
		}
	}
	return t.run()
}

// run is Run under the connection's present deadline.
func (t *Batch) run() error {
	if len(t.out) > 0 {
		if err := t.Conn.Write(t.out); err != nil {
			return err
		}
	}
	if err := inTurn(t.reads); err != nil {
		return err
	}
	return inTurn(t.then)
}

func inTurn(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// Begin sends all that follows the login p, in one round trip. check adds the questions that may refuse that login.
// After an error the connection is unusable.
func (b *Conn) Begin(p Login, check func(*Batch), timeout time.Duration) error {
	t := b.NewBatch()
	if p.SetUp != nil {
		t.awaitInitConnect()
	}
	if p.Pooled {
		t.survey()
	}
	check(t)
	if p.SetUp != nil {
		t.mendAutocommitFlag()
		p.SetUp(t)
		b.StatusKnown = true
	}
	return t.Run(timeout)
}
