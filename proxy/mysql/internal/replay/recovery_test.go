package replay

import (
	"context"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const write = "UPDATE t SET n=n+1"

var errLost = packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure, "lost")

// fakeSession drives a Recovery as a session does. Its primary gives every statement the same answer.
type fakeSession struct {
	Host // the calls that no test expects
	Recovery

	t        *testing.T
	gate     gate.Gate
	position confirmed.Position
	conn     backend.Conn
	resent   []string
	onSend   func()
}

func newFakeSession(t *testing.T) *fakeSession {
	s := &fakeSession{t: t, Recovery: NewShared().NewRecovery(new(state.State)), onSend: func() {}}
	s.conn.Primary = gate.Primary{Address: "a:1", Generation: 1}
	s.conn.Net, _ = net.Pipe() // a Run that is cancelled closes it
	s.position.OpenHistory(s.conn.Primary, "whole")
	s.setStatus(0)
	t.Cleanup(func() {
		s.Close()
		s.disconnect()
		s.want(quiet, s.aftermath)
		if n := s.shared.Bytes(); n != 0 {
			t.Errorf("a closed session keeps %d bytes", n)
		}
	})
	return s
}

func (s *fakeSession) Connect(context.Context) (*backend.Conn, error)          { return &s.conn, nil }
func (s *fakeSession) Signs(error) Signs                                       { return Signs{} }
func (s *fakeSession) Wait(context.Context, func(context.Context) error) error { return nil }

func (s *fakeSession) Send(_ *backend.Conn, step *Step, _ *Tap, _ Forced) (*state.Statement, error) {
	s.resent = append(s.resent, string(step.Text()))
	s.setStatus(packet.StatusInTrans)
	s.onSend()
	return new(state.Statement), nil
}

func (s *fakeSession) setStatus(flags uint16) {
	s.state.Reset()
	s.state.Attach(&backend.Conn{Status: packet.StatusAutocommit | flags})
}

func (s *fakeSession) start(text string, hasTicket bool) (x *state.Statement, afterReplay bool) {
	x = query(text)
	x.InTx = s.state.InTransaction()
	_, afterReplay = s.BeginTry(x, s.position.History(s.conn.Primary), hasTicket, nil)
	return x, afterReplay
}

// begin opens a transaction with one write.
func (s *fakeSession) begin() {
	for _, text := range []string{"BEGIN", write} {
		x, _ := s.start(text, true)
		s.want(inFlight, settled)
		s.setStatus(packet.StatusInTrans)
		s.Answered(x, true)
		s.want(quiet, settled)
		s.EndCommand()
	}
}

func (s *fakeSession) disconnect() {
	s.NoteLoss(s, &s.gate, nil, &s.conn)
	s.state.Detach()
}

func (s *fakeSession) decide(pending *Pending) *Refusal {
	return s.Recover(s.t.Context(), s, &s.position, pending, time.Hour, io.EOF)
}

func (s *fakeSession) refuse(why *Refusal) {
	s.disconnect()
	s.MakeFinal(why)
	if got := s.decide(nil); got != why {
		s.t.Fatalf("a final loss gives %v, want %v", got, why)
	}
}

// want also checks that new work waits exactly while a loss is undecided.
func (s *fakeSession) want(p phase, a aftermath) {
	s.t.Helper()
	if s.phase != p || s.aftermath != a {
		s.t.Fatalf("phase %d and aftermath %d, want %d and %d", s.phase, s.aftermath, p, a)
	}
	if s.shared.Busy() != (p == lost || p == replaying) {
		s.t.Fatalf("in phase %d, new work waits: %v", p, s.shared.Busy())
	}
}

func TestWhichEndOfAConnectionIsALoss(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*fakeSession)
		want   phase
	}{
		"no journal":          {func(s *fakeSession) { s.setStatus(packet.StatusInTrans) }, quiet},
		"a read":              {func(s *fakeSession) { s.start("SELECT 1", false) }, quiet},
		"an unanswered write": {func(s *fakeSession) { s.start(write, true) }, lost},
		"an idle transaction": {(*fakeSession).begin, lost},
		"an answered write": {func(s *fakeSession) {
			x, _ := s.start(write, true)
			s.Answered(x, true)
		}, quiet},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFakeSession(t)
			tt.before(s)
			s.NoteLoss(s, &s.gate, nil, &s.conn) // as before the examination of a marker
			s.disconnect()
			s.want(tt.want, settled)
			s.EndCommand()
			s.want(quiet, settled)
		})
	}
}

func TestRetryDropsTheLoss(t *testing.T) {
	s := newFakeSession(t)
	s.start(write, true)
	s.disconnect()
	s.start(write, true)
	s.want(inFlight, settled)
}

func TestReplayStartsNoSecondOne(t *testing.T) {
	s := newFakeSession(t)
	s.begin()
	s.disconnect()
	s.onSend = func() {
		s.NoteLoss(s, &s.gate, nil, &s.conn)
		s.want(replaying, settled)
	}
	if why := s.decide(nil); why != nil || !slices.Equal(s.resent, []string{"BEGIN", write}) {
		t.Fatalf("sent %q again, with refusal %v", s.resent, why)
	}
	s.EndCommand() // of a ping, which begins no try
	s.want(quiet, replayed)
	for i, want := range []bool{true, false} {
		if _, afterReplay := s.start(write, true); afterReplay != want {
			t.Errorf("try %d follows a replay: %v", i, afterReplay)
		}
	}
}

func TestCommitIsNeverAppliedTwice(t *testing.T) {
	for _, marker := range []string{"none", "committed", "barred"} {
		t.Run(marker, func(t *testing.T) {
			s := newFakeSession(t)
			s.begin()
			x, _ := s.start("COMMIT", true)
			s.NoteLoss(s, &s.gate, nil, &s.conn)
			pending := &Pending{Statement: x, Sent: true, Uncommitted: marker == "barred"}
			if marker == "committed" {
				s.Committed()
				s.want(quiet, settled)
				pending = nil
			}
			s.disconnect()
			why := s.decide(pending)
			if replays := marker == "barred"; (why == nil) != replays || slices.Contains(s.resent, write) != replays {
				t.Errorf("sent %q again, with refusal %v", s.resent, why)
			}
		})
	}
}

func TestRefusalLastsOneCommand(t *testing.T) {
	s := newFakeSession(t)
	s.begin()
	s.disconnect()
	if why := s.decide(nil); why != nil {
		t.Fatal(why)
	}
	s.refuse(ErrChanged)
	s.want(quiet, replayedThenRefused)
	for _, want := range []string{"lost; not replayed: an answer has changed", "lost"} {
		if _, e := s.Explain(&frontend.Command{}, 0, errLost); e.Message != want {
			t.Errorf("the client gets %q, want %q", e.Message, want)
		}
		s.EndCommand()
	}
	s.want(quiet, replayed)
}

func TestOnlyRollbackIsPardoned(t *testing.T) {
	classify := func(_ *frontend.Command, text []byte) *sqltext.Analysis { return query(string(text)).Info }
	for _, tt := range []struct {
		why     *Refusal
		dropped byte // a command without an answer that comes first
		text    string
		want    bool
	}{
		{ErrChanged, packet.ComStmtClose, "ROLLBACK", true},
		{ErrChanged, packet.ComStmtClose, "COMMIT", false},
		{ErrChanged, packet.ComStmtClose, "ROLLBACK TO s", false},
		{ErrChanged, packet.ComStmtSendLongData, "ROLLBACK", false},
		{ErrEnded, packet.ComStmtClose, "ROLLBACK", false},
	} {
		s := newFakeSession(t)
		s.begin()
		s.refuse(tt.why)
		s.Abort(errLost)
		s.want(quiet, refused)
		if s.Pardon(&frontend.Command{Data: []byte{tt.dropped, 1, 0, 0, 0}}, classify) {
			t.Errorf("command %d is pardoned", tt.dropped)
		}
		s.EndCommand()
		if got := s.Pardon(query(tt.text).Cmd, classify); got != tt.want || (s.Aborted() == nil) != tt.want {
			t.Errorf("%s after %q and command %d: pardoned %v, error %v", tt.text, tt.why, tt.dropped, got, s.Aborted())
		}
	}
}

func TestWhichTriesYield(t *testing.T) {
	for _, tt := range []struct {
		text                                  string
		inTransaction, afterReplay, hasTicket bool
		want                                  bool
	}{
		{text: write, hasTicket: true, want: true},
		{text: "SELECT 1"},
		{text: write, hasTicket: true, inTransaction: true},
		{text: write, hasTicket: true, inTransaction: true, afterReplay: true, want: true},
		{text: "COMMIT", hasTicket: true, inTransaction: true, afterReplay: true, want: true},
		{text: "ROLLBACK", hasTicket: true, inTransaction: true, afterReplay: true},
	} {
		s := newFakeSession(t)
		if tt.inTransaction {
			s.begin()
		}
		x, _ := s.start(tt.text, tt.hasTicket)
		if s.Yields(x, tt.afterReplay) {
			t.Errorf("%+v: yields although nobody replays", tt)
		}
		other := s.shared.Join(&s.gate)
		if got := s.Yields(x, tt.afterReplay); got != tt.want {
			t.Errorf("%+v: yields: %v", tt, got)
		}
		other.Leave()
	}
}
