package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// session serves one client in one goroutine. mu guards the fields below it, which other goroutines
// use. The session's goroutine reads without mu the fields that only it writes.
type session struct {
	srv    *Server
	log    hclog.Logger
	id     uint32 // connection id told to the client
	client link.Link
	remote string
	local  bool   // over a unix socket, which needs no TLS
	salt   []byte // of the latest challenge

	fingerprint      []byte // of the certificate that the client was shown; nil: no TLS
	certificateProof string // text in the OK of the login

	group     Group  // as last looked up
	counted   string // user name that this session counts for
	caps      uint32 // agreed with the client
	extended  uint32 // likewise, for MariaDB's capabilities
	maxPacket uint32
	collation byte    // of the login
	refused   int     // failed COM_CHANGE_USER commands
	changedTo *uint16 // collation of the latest COM_CHANGE_USER; nil: none came
	attrs     []byte
	status    uint16 // latest server status
	start     start  // flags before the first statement
	greeted   uint16 // status in the greeting
	belief    belief // how the client still acts on greeted
	connected bool   // a server connection was opened since the login or reset
	worked    bool   // a server has accepted the session's account
	state     sessionState
	unread    []string // variables that readBack has still to read
	stmts     map[uint32]*stmt
	lastStmt  uint32        // latest statement id issued
	latest    uint32        // id from the latest COM_STMT_PREPARE; 0: it failed
	longBytes int           // of all statements' long data
	next      *backend.Conn // opened ahead of a move
	aborted   *packet.Error // answers the next command after an idle transaction was aborted

	unverified  bool // verify has something to compare
	changedRows bool // ROW_COUNT() is positive
	warned      bool // the client may be about to read warnings, which verify would clear
	wrote       bool // the current transaction or command may have written
	storedKill  bool // a variable or a PREPAREd statement may hold a KILL

	// These hold the command in progress and its statement, so that a query allocates neither.
	cmd       command
	statement exchange

	kills     killWatch
	pooling   pooling
	splitting splitting

	activity activity

	awaiting atomic.Bool // the server has all that the client sent, and its answer is due

	mu      sync.Mutex
	user    User
	idle    bool                    // waiting for a command
	asks    bool                    // hasToAsk or unverified, while idle
	idles   uint64                  // how often the session has become idle
	sweeps  int                     // sweeps until the idle session is woken to verify; 0: none
	ahead   chan struct{}           // closed after ask; nil: nobody has woken the session
	stop    stopReason              // set by other goroutines
	killing bool                    // a KILL is in flight, so the command is not retried
	backend *backend.Conn           // nil: none open
	ticket  *gate.Ticket            // nil: nothing in flight
	reading *reading                // nil: no read is with a replica
	lapsed  error                   // giveUp's reason, until the ticket is released
	pinned  string                  // why the idle session keeps its pooled connection; empty: it does not
	kept    bool                    // an OK is kept until there is a lease again
	wait    context.CancelCauseFunc // ends a wait for the gate or for a server; nil: not waiting
}

// stopReason is why a session is to end.
type stopReason uint8

const (
	stopNone     stopReason = iota
	stopDrain               // the proxy shuts down: when no transaction is open
	stopSevered             // now: the work in flight is aborted
	stopKilled              // now: KILL CONNECTION
	stopShutdown            // now: the shutdown has run out of time
	stopRemoved             // now: the user is no longer configured
	stopRewound             // now: the host group was rewound
)

func (r stopReason) String() string {
	return [...]string{"none", "shutdown", "severed", "killed", "shutdown", "the user was removed", "the host group was rewound"}[r]
}

var (
	errSessionOver = errors.New("session is over") // the client needs no further message
	errStopped     = errors.New("session was stopped")
	errQueryKilled = errors.New("query was killed")
)

// run serves the client until it leaves.
func (s *session) run(ctx context.Context) {
	defer s.close()
	defer func() {
		// A panic must end only this session. The tests check the counter.
		if r := recover(); r != nil {
			s.srv.stats.panics.Add(1)
			s.log.Error("session ended by a fault of the proxy: please report it", "client", s.remote,
				"fault", r, "stack", string(debug.Stack()))
		}
	}()
	if err := s.handshake(ctx); err != nil {
		s.log.Debug("login failed", "client", s.remote, "error", err)
		return
	}
	for {
		var err error
		s.cmd, s.statement = command{}, exchange{} // they would keep a large buffer alive
		s.cmd, err = s.nextCommand()
		switch {
		case err != nil:
		case s.aborted != nil:
			err = s.tellAborted(&s.cmd)
		default:
			err = s.dispatch(ctx, &s.cmd)
		}
		if err == nil {
			continue
		}
		switch {
		case errors.Is(err, errSessionOver), errors.Is(err, errStopped), errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed):
		default:
			s.log.Debug("session ended", "client", s.remote, "user", s.user.Name, "error", err)
		}
		return
	}
}

// close releases the session's resources.
func (s *session) close() {
	s.leaveBackend()
	s.dropNext()
	s.release()
	s.mu.Lock()
	s.client.Close()
	s.mu.Unlock()
	s.srv.remove(s)
}

// command is the buffered part of a client's command.
type command struct {
	size     int // of the first packet's payload
	seq      byte
	data     []byte // start of the payload
	raw      []byte // header and data
	complete bool   // all of it is in the buffer
}

func (c *command) head() link.Head { return link.Head{Size: c.size, Seq: c.seq, Data: c.data} }

func (c *command) code() byte { return c.data[0] }

// body is the buffered payload after the command byte.
func (c *command) body() []byte { return c.data[1:] }

// nextCommand waits for a command, which stays in the buffer until it is consumed.
func (s *session) nextCommand() (command, error) {
	s.client.Settle()
	if len(s.client.Unread()) < packet.HeaderSize {
		if err := s.awaitClient(); err != nil {
			return command{}, err
		}
	} else if r := s.stopped(); r != stopNone && (r != stopDrain || !s.inTransaction()) {
		return command{}, errStopped
	} else {
		s.abandon()
	}
	h, err := s.client.Peek(0)
	if err != nil {
		return command{}, fmt.Errorf("read command: %w", err)
	}
	want := min(h.Size, s.srv.cfg.MaxBufferedBytes)
	if len(s.client.Unread()) < packet.HeaderSize+want {
		if err := s.client.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
			return command{}, err
		}
	}
	if h, err = s.client.Peek(want); err != nil {
		return command{}, fmt.Errorf("read command: %w", err)
	}
	if h.Size == 0 || h.Seq != 0 {
		return command{}, fmt.Errorf("%w: command of %d bytes with sequence id %d", packet.ErrMalformed, h.Size, h.Seq)
	}
	raw := s.client.Unread()[:packet.HeaderSize+len(h.Data)]
	return command{size: h.Size, seq: h.Seq, data: h.Data, raw: raw, complete: len(h.Data) == h.Size && h.Size < packet.MaxPayload}, nil
}

// awaitClient waits for the first bytes of a command, or for a stop. Meanwhile it handles giveUp
// and wake.
func (s *session) awaitClient() error {
	for wasSwitching := false; ; {
		s.abandon()
		if err := s.client.ReadWithin(s.srv.cfg.IdleTimeout); err != nil {
			return err
		}
		s.mu.Lock()
		if s.stop != stopNone && (s.stop != stopDrain || !s.inTransaction()) {
			s.mu.Unlock()
			return errStopped
		}
		if s.lapsed != nil {
			s.mu.Unlock()
			continue
		}
		s.idles++
		s.idle, s.asks, s.sweeps = true, s.hasToAsk() || s.unverified, 0
		if s.unverified && !s.inTransaction() {
			if s.verifiesUnnoticed() {
				s.sweeps = 2 // a whole interval of rest
			}
			if _, open, _ := s.group.Gate.Current(); !open && !s.warned {
				s.wake() // AskAhead may just have missed the session
			}
		}
		switching := s.hasToAsk() && !s.inTransaction() && s.heldForSwitch()
		if switching && !wasSwitching { // only once, because a server may refuse to answer
			s.wake() // AskAhead may just have missed the session
		}
		wasSwitching = switching
		s.mu.Unlock()
		slot := s.rest()
		err := s.client.Fill(packet.HeaderSize)
		s.mu.Lock()
		s.idle = false
		stop, lapsed, ahead := s.stop, s.lapsed, s.ahead
		if s.ahead = nil; ahead != nil {
			s.client.ReadBy = time.Time{} // wake has set another deadline
		}
		s.mu.Unlock()
		asked := s.endRest(slot, ahead != nil && errors.Is(err, os.ErrDeadlineExceeded))
		if ahead != nil {
			if asked == nil {
				asked = s.askWoken()
			}
			close(ahead)
		}
		if asked != nil {
			return asked
		}
		switch {
		case err != nil && stop != stopNone:
			return errStopped
		case err != nil && ahead != nil && errors.Is(err, os.ErrDeadlineExceeded):
			continue
		case err != nil && lapsed != nil && errors.Is(err, os.ErrDeadlineExceeded):
			continue
		case err != nil:
			return fmt.Errorf("read command: %w", err)
		}
		s.abandon()
		return nil
	}
}

func (s *session) stopped() stopReason {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stop
}

// end stops the session from another goroutine, without waiting. With stopDrain the session ends
// when it is idle outside a transaction. Other reasons end the session at once.
func (s *session) end(reason stopReason) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != stopNone && s.stop != stopDrain {
		return
	}
	s.stop = reason
	if s.wait != nil {
		s.wait(errStopped)
	}
	if reason == stopDrain {
		switch {
		case s.user.Name == "": // not logged in yet
			_ = s.client.Net.SetDeadline(past)
		case s.idle && s.ticket == nil:
			_ = s.client.Net.SetReadDeadline(past)
		}
		return
	}
	if s.backend != nil {
		_ = s.backend.Net.Close()
	}
	s.abortRead()
	if s.idle {
		_ = s.client.Net.SetReadDeadline(past)
	} else {
		_ = s.client.Net.SetDeadline(soon())
	}
}

// inTransaction reports whether the session has an open transaction or table locks.
func (s *session) inTransaction() bool {
	return s.status&packet.StatusInTrans != 0 || s.state.savepoint || s.state.xa || s.state.tableLocks || s.state.globalLock
}

func (s *session) autocommit() bool { return s.status&packet.StatusAutocommit != 0 }

// setBackend replaces the server connection. If the session was aborted, setBackend closes b and
// reports false.
func (s *session) setBackend(b *backend.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != stopNone && s.stop != stopDrain {
		b.Close()
		return false
	}
	s.backend = b
	return true
}

// loseBackend closes the server connection, which ends any open transaction.
func (s *session) loseBackend() { s.partFromBackend((*backend.Conn).Close) }

// partFromBackend takes the server connection from the session, and passes it to dispose.
func (s *session) partFromBackend(dispose func(*backend.Conn)) {
	if s.backend == nil {
		return
	}
	s.mu.Lock()
	b := s.backend
	s.backend, s.pinned = nil, ""
	s.mu.Unlock()
	dispose(b)
	s.srv.stats.backends.Add(-1)
	s.status &^= transactionFlags
	s.state.savepoint, s.state.xa = false, false
	if s.state.left.present&sqltext.LeftGTID != 0 {
		s.state.lastGTID = "" // a later one was not read
	}
	if s.state.pendingTransaction() == nil {
		s.unread = slices.DeleteFunc(s.unread, func(key string) bool { return key == watchedKey })
	}
	s.state.hidden.own = 0
	s.state.left.lose(s.state.left.present)
	s.unverified, s.changedRows, s.state.reportDue = false, false, false
	if len(s.unread) > 0 {
		s.state.pin("the value of " + s.unread[0] + " could not be read before its server was gone")
		s.unread = nil
	}
}

// leaveBackend ends the use of the server connection in good order.
func (s *session) leaveBackend() { s.partFromBackend(s.handBack) }

// dropNext closes the connection that was opened ahead of a move.
func (s *session) dropNext() {
	if s.next != nil {
		s.next.Close()
		s.next = nil
	}
}

// String names the session in reports of work in flight. KILL accepts the id.
func (s *session) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("connection %d of %s from %s", s.id, s.user.Name, s.remote)
}

// take stores the ticket for the next command.
func (s *session) take(t *gate.Ticket) {
	s.mu.Lock()
	s.ticket = t
	s.mu.Unlock()
	t.Tell(s)
	s.srv.stats.inFlight.Add(1)
}

// release gives the ticket back, if there is one.
func (s *session) release() {
	if s.ticket == nil {
		return
	}
	s.mu.Lock()
	t := s.ticket
	s.ticket = nil
	if s.lapsed != nil { // also replace giveUp's deadlines
		s.lapsed = nil
		s.client.ReadBy, s.client.WriteBy = time.Time{}, time.Time{}
		if s.backend != nil {
			s.backend.ReadBy = time.Time{}
		}
	}
	s.mu.Unlock()
	t.Release()
	s.srv.stats.inFlight.Add(-1)
}

// sendError answers the client with an error. seq is that of the packet before.
func (s *session) sendError(seq byte, e *packet.Error) error {
	s.activity.refusal = e.Code
	s.srv.stats.errors.Add(1)
	return s.client.Write(packet.AppendPacket(nil, seq+1, packet.AppendERR(nil, e)))
}

// sendOK answers the client with a plain OK.
func (s *session) sendOK(seq byte) error {
	s.belief = belief{}
	return s.client.Write(packet.AppendPacket(nil, seq+1, packet.AppendOK(nil, s.status)))
}
