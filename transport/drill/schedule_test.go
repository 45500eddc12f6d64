package drill

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// script is one check whose behaviour a test changes.
type script struct {
	mu       sync.Mutex
	input    string
	findings []api.Finding
	err      error
	hang     chan struct{}
	paused   bool
	runs     int
	*Schedule
}

func (s *script) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *script) try(context.Context) (findings []api.Finding, err error) {
	var hang chan struct{}
	s.set(func() { findings, err, hang, s.runs = s.findings, s.err, s.hang, s.runs+1 })
	if hang != nil {
		<-hang
	}
	return findings, err
}

// after returns the result when d has passed.
func (s *script) after(d time.Duration) Result {
	time.Sleep(d)
	synctest.Wait()
	return s.Results()[0]
}

func play(t *testing.T, test func(*testing.T, *script)) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{}
		s.Schedule = New(0, func() (list []Check) {
			s.set(func() {
				list = []Check{{Name: "disk", Input: s.input, Try: s.try}, Trial(api.TrialPeer, "b:1", "", s.try)}
			})
			return list
		}, func() (paused bool) {
			s.set(func() { paused = s.paused })
			return paused
		})
		if report := s.Report(); len(report.Unknown) != 1 || len(report.Trials) != 0 {
			t.Errorf("before the first run: %+v", report)
		}
		go s.Run(t.Context())
		if r := s.after(0); r.Unknown != nil {
			t.Errorf("after the first run: %v", r.Unknown)
		}
		test(t, s)
	})
}

func TestFindingClearsSoon(t *testing.T) {
	play(t, func(t *testing.T, s *script) {
		s.set(func() { s.findings = []api.Finding{{Text: "full"}} })
		s.after(DefaultEvery)
		if report := s.Report(); len(report.Findings) != 1 || report.Trials[0].Error != "full" {
			t.Errorf("not found: %+v", report)
		}
		s.set(func() { s.findings = nil })
		if r := s.after(remedied); len(r.Findings) != 0 {
			t.Errorf("not cleared: %+v", r)
		}
	})
}

func TestSecondErrorIsUnknown(t *testing.T) {
	play(t, func(t *testing.T, s *script) {
		s.set(func() { s.err = errors.New("no answer") })
		if r := s.after(DefaultEvery); r.Unknown != nil {
			t.Errorf("after one error: %v", r.Unknown)
		}
		s.after(again)
		if report := s.Report(); len(report.Unknown) != 1 || report.Trials[0].Error != "no answer" {
			t.Errorf("after two errors: %+v", report)
		}
	})
}

func TestHungCheckIsOutdated(t *testing.T) {
	play(t, func(t *testing.T, s *script) {
		hang := make(chan struct{})
		s.set(func() { s.hang = hang })
		if r := s.after(time.Minute); !errors.Is(r.Unknown, ErrOutdated) || len(s.Report().Trials) != 0 {
			t.Errorf("while it hangs: %+v", s.Report())
		}
		s.set(func() {
			s.hang = nil
			if s.runs != 4 {
				t.Errorf("%d runs of two checks that hang in their second", s.runs)
			}
		})
		close(hang)
		if r := s.after(DefaultEvery + look); r.Unknown != nil {
			t.Errorf("afterwards: %v", r.Unknown)
		}
	})
}

func TestNewInputWaitsForThePause(t *testing.T) {
	play(t, func(t *testing.T, s *script) {
		s.set(func() { s.input, s.paused = "restarted", true })
		if r := s.after(time.Minute); !errors.Is(r.Unknown, ErrNotYet) {
			t.Errorf("during the pause: %v", r.Unknown)
		}
		s.set(func() { s.paused = false })
		if r := s.after(look); r.Unknown != nil {
			t.Errorf("after the pause: %v", r.Unknown)
		}
	})
}

func TestRest(t *testing.T) {
	play(t, func(t *testing.T, s *script) {
		runs := func() (n int) {
			s.set(func() { n = s.runs }) // of two checks
			return n
		}
		s.after(time.Second)
		s.Rest(true)
		if r := s.after(50 * time.Second); runs() != 2 || r.Unknown != nil || !s.Report().Rested {
			t.Errorf("after 50 s of rest: %d runs, %v, %+v", runs(), r.Unknown, s.Report())
		}
		s.after(10 * time.Second)
		if runs() != 4 {
			t.Errorf("%d runs in the first minute of a rest", runs())
		}
		s.after(30 * time.Second)
		hang := make(chan struct{})
		s.set(func() { s.findings, s.hang = []api.Finding{{Kind: "broken"}}, hang })
		s.Rest(false)
		if r := s.after(0); r.Unknown != nil || !s.Report().Rested {
			t.Errorf("a result from the rest: %v, %+v", r.Unknown, s.Report())
		}
		close(hang)
		if r := s.after(0); len(r.Findings) != 1 || s.Report().Rested {
			t.Errorf("at the end of a rest: %+v", s.Report())
		}
		s.Rest(true)
		s.set(func() { s.findings = nil })
		if r := s.after(remedied); len(r.Findings) != 0 {
			t.Error("a check with a finding has rested")
		}
	})
}
