package exchange

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"time"

	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	frameTimeout = time.Minute // to receive or send one frame
	workTimeout  = time.Minute // between a request and its answer
	smallAnswer  = 4 << 10     // bytes that need no quota
)

// lane bounds the memory and the processors that one class of callers can use.
type lane struct {
	limits      zabbix.Limits
	connections connections
	processors  semaphore
	records     quota // decoded and not yet answered
	answers     quota // bytes that wait for slow readers
}

func newLane(maxFrame int) *lane {
	return &lane{
		limits:     zabbix.Limits{MaxSize: maxFrame, Budget: zabbix.NewBudget(2 * maxFrame), Timeout: frameTimeout},
		processors: make(semaphore, max(1, runtime.GOMAXPROCS(0)/4)),
		records:    quota{limit: 2 * zabbix.MaxRecords},
		answers:    quota{limit: maxFrame},
	}
}

// meteredConn takes one of a lane's processors after each read, and keeps it until the next read, write or yield.
// Handshakes, decompression and parsing thus queue here instead of competing with Raft. A slow peer holds no processor.
type meteredConn struct {
	net.Conn
	ctx        context.Context
	processors semaphore
	holding    bool
}

func (c *meteredConn) Read(p []byte) (int, error) {
	c.yield()
	n, err := c.Conn.Read(p)
	if n > 0 {
		if err := c.hold(); err != nil {
			return 0, err
		}
	}
	return n, err
}

func (c *meteredConn) Write(p []byte) (int, error) {
	c.yield()
	return c.Conn.Write(p)
}

// hold takes a processor. The connection must have none.
func (c *meteredConn) hold() error {
	err := c.processors.acquire(c.ctx)
	c.holding = err == nil
	return err
}

func (c *meteredConn) yield() {
	if c.holding {
		c.holding = false
		c.processors.release()
	}
}

// link is a connection in a lane. It holds one message at a time.
type link struct {
	conn    net.Conn // metered, or a layer above it
	metered *meteredConn
	lane    *lane
	stop    func() bool
	frame   *zabbix.Frame
	records int
	parts   func(*zabbix.Message) error // takes the history of a large message; nil: such a message is refused
}

// open adds a connection to the lane. The connection closes when ctx ends.
func (l *lane) open(ctx context.Context, conn net.Conn) *link {
	metered := &meteredConn{Conn: conn, ctx: ctx, processors: l.processors}
	return &link{conn: metered, metered: metered, lane: l, stop: context.AfterFunc(ctx, func() { conn.Close() })}
}

// receive reads the peer's message, whose memory stays reserved until release or close.
func (l *link) receive() (*zabbix.Message, error) {
	defer l.metered.yield()
	var err error
	if l.parts != nil {
		l.frame, err = l.lane.limits.ReceiveInParts(l.conn, l.parts)
	} else {
		l.frame, err = l.lane.limits.Receive(l.conn)
	}
	if err != nil {
		return nil, err
	}
	m, err := zabbix.Parse(l.frame.Body)
	if err != nil {
		return nil, err
	}
	records := len(m.History) + len(m.Values) + len(m.Availability) + len(m.Discovery) + len(m.Registrations) + len(m.Tasks)
	if !l.lane.records.take(records) {
		return nil, fmt.Errorf("%w: too many records are waiting", zabbix.ErrBusy)
	}
	l.records = records
	return m, nil
}

func (l *link) send(flags zabbix.Flags, message any) error {
	body, err := zabbix.Marshal(message)
	if err != nil {
		return err
	}
	frame := zabbix.Encode(flags, body)
	if len(frame) > smallAnswer {
		if !l.lane.answers.take(len(frame)) {
			return fmt.Errorf("%w: too many answers are waiting", zabbix.ErrBusy)
		}
		defer l.lane.answers.give(len(frame))
	}
	if err := l.conn.SetWriteDeadline(time.Now().Add(frameTimeout)); err != nil {
		return err
	}
	_, err = l.conn.Write(frame)
	return err
}

// release frees the received message.
func (l *link) release() {
	l.lane.records.give(l.records)
	if l.frame != nil {
		l.frame.Release()
	}
	l.frame, l.records = nil, 0
}

func (l *link) close() {
	l.metered.yield()
	l.release()
	l.conn.Close()
	l.stop()
}
